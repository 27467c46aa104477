package catalog

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

// maxRuleText bounds the text of a retention rule, in bytes.
const maxRuleText = 8 << 10

// A RuleError says what is wrong with the text of a retention rule.
type RuleError struct {
	Rule string
	Err  error
}

// Error quotes the start of the rule.
func (e *RuleError) Error() string { return fmt.Sprintf("retention rule %.80q: %v", e.Rule, e.Err) }

// Unwrap returns Err.
func (e *RuleError) Unwrap() error { return e.Err }

// ParseRetentionRules reads one rule as people type it: fields of the form NAME=VALUE, and forever. A name with blanks needs
// quotes. A list of products, branches or versions results in one rule for each of them, which has the same effect. It also reads what
// RetentionRule.String writes. Errors wrap ErrInvalid.
func ParseRetentionRules(text string) ([]RetentionRule, error) {
	if len(text) > maxRuleText {
		return nil, &RuleError{text, errmsg.Errorf(ErrInvalid, "too long (%d bytes); the limit is %d", len(text), maxRuleText)}
	}
	p := ruleParser{rest: invisible.Replace(text), products: []string{""}, branches: []string{""}, versions: []string{""}}
	if err := p.parse(); err != nil {
		return nil, &RuleError{text, errmsg.Errorf(ErrInvalid, "%w", err)}
	}
	if n := len(p.products) * len(p.branches) * len(p.versions); n > MaxRetentionRules {
		return nil, &RuleError{text, errmsg.Errorf(ErrInvalid, "its lists expand to %d rules; the limit is %d", n, MaxRetentionRules)}
	}
	var rules []RetentionRule
	for _, p.rule.Product = range p.products {
		for _, p.rule.Branch = range p.branches {
			for _, p.rule.Version = range p.versions {
				if err := p.rule.Validate(); err != nil {
					return nil, err
				}
				rules = append(rules, p.rule)
			}
		}
	}
	return rules, nil
}

// invisible removes the byte order mark and the zero-width space, which come with copied text.
var invisible = strings.NewReplacer("\ufeff", "", "\u200b", "")

// A ruleParser reads the text of one rule.
type ruleParser struct {
	rest                         string
	rule                         RetentionRule
	products, branches, versions []string
}

var (
	ruleField     = regexp.MustCompile(`^(?i)(?:(product|branch|version|label|imported|last|days|used)[\s\pZ]*=|(forever)(?:$|[\s\pZ,]))`)
	anyField      = regexp.MustCompile(`^[\w.:-]+=`)
	extendedField = regexp.MustCompile(`^(?i)(version|label|imported)=`)
	labelKey      = regexp.MustCompile(`^[\w./:-]+=`)
	ruleNumber    = regexp.MustCompile(`^(?i)(\d{1,9})(?:[\s\pZ]*(d|days?|w|weeks?))?(?:$|[\s\pZ,])`)
)

func (p *ruleParser) parse() error {
	var seen []string
	for {
		p.rest = strings.TrimLeftFunc(p.rest, isSeparator)
		if p.rest == "" {
			return nil
		}
		m := ruleField.FindStringSubmatch(p.rest)
		if m == nil {
			return p.unknownField(seen)
		}
		name := strings.ToLower(m[1] + m[2])
		if name != "label" && slices.Contains(seen, name) {
			return fmt.Errorf("%s appears twice", name)
		}
		seen, p.rest = append(seen, name), strings.TrimLeftFunc(p.rest[len(m[0]):], unicode.IsSpace)
		if err := p.parseValue(name); err != nil {
			return err
		}
	}
}

func (p *ruleParser) unknownField(seen []string) error {
	previous, hint := "", ""
	if len(seen) > 0 {
		previous = seen[len(seen)-1]
	}
	word := p.word()
	switch {
	case previous == "label":
		hint = "; label= takes one KEY=VALUE, and may be repeated"
	case strings.Contains(word, "="):
	case previous == "product" || previous == "branch" || previous == "version":
		hint = fmt.Sprintf("; quote names that contain spaces, as in %s='My App'", previous)
	}
	return fmt.Errorf("%.40q is unknown; expected product=, branch=, version=, label=, imported=, last=, days=, used= or forever%s", word, hint)
}

func (p *ruleParser) parseValue(name string) (err error) {
	switch name {
	case "product":
		p.products, err = p.names(name)
	case "branch":
		p.branches, err = p.names(name)
	case "version":
		p.versions, err = p.names(name)
	case "label":
		err = p.parseLabel()
	case "imported":
		err = p.parseImported()
	case "last":
		p.rule.Last, err = p.number(name)
	case "days":
		p.rule.Days, err = p.number(name)
	case "used":
		p.rule.Used, err = p.number(name)
	default:
		p.rule.Forever = true
	}
	return err
}

// parseLabel reads KEY=VALUE. Quotes may surround the value or the whole pair.
func (p *ruleParser) parseLabel() error {
	key := labelKey.FindString(p.rest)
	p.rest = p.rest[len(key):]
	value, err := p.value()
	if err != nil {
		return err
	}
	p.rule.Labels, err = p.rule.Labels.with(key + value)
	return err
}

func (p *ruleParser) parseImported() error {
	value, err := p.value()
	if err != nil {
		return err
	}
	switch strings.ToLower(value) {
	case "yes", "true":
		p.rule.Imported = OnlyImported
	case "no", "false":
		p.rule.Imported = NotImported
	default:
		return errmsg.Errorf(nil, "imported=%.20q: expected yes or no", value)
	}
	return nil
}

// MisreadFilter returns the product or branch of the rule if it looks like an extended filter, and otherwise "". Older clients
// read "product=app, version=1.* days=7" as a list of two products, and so send a rule for every version of app.
func (r RetentionRule) MisreadFilter() string {
	for _, name := range []string{r.Product, r.Branch} {
		if extendedField.MatchString(name) {
			return name
		}
	}
	return ""
}

// names reads names that are separated by commas. A comma may also precede the next field.
func (p *ruleParser) names(field string) ([]string, error) {
	var list nameList
	for more := true; more && p.rest != "" && !p.atField(!list.isEmpty()); {
		name, isQuoted, err := p.item()
		if err != nil {
			return nil, err
		}
		if err := list.add(name, isQuoted); err != nil {
			return nil, err
		}
		p.rest, more = strings.CutPrefix(strings.TrimLeftFunc(p.rest, unicode.IsSpace), ",")
		p.rest = strings.TrimLeftFunc(p.rest, unicode.IsSpace)
	}
	if list.isEmpty() {
		return nil, errmsg.New(nil, remedy.Say("omit it to match everything"), "%s= has no value", field)
	}
	if list.all {
		return []string{""}, nil
	}
	return list.names, nil
}

// atField reports whether the next field begins here. The first name of a list may be "forever".
func (p *ruleParser) atField(afterName bool) bool {
	m := ruleField.FindStringSubmatch(p.rest)
	if m == nil {
		return afterName && anyField.MatchString(p.rest) // a misspelled filter must not become another name in the list
	}
	return afterName || m[2] == ""
}

func (p *ruleParser) number(field string) (int, error) {
	text := ruleNumber.FindString(p.rest)
	if p.rest = p.rest[len(text):]; text == "" {
		text, _ = p.value()
	}
	m := ruleNumber.FindStringSubmatch(text)
	if m != nil && m[0] == text && (m[2] == "" || field != "last") {
		n, _ := strconv.Atoi(m[1])
		if strings.HasPrefix(strings.ToLower(m[2]), "w") {
			n *= 7
		}
		if n > 0 {
			return n, nil
		}
	}
	if field == "last" {
		return 0, errmsg.New(nil, remedy.Say("use days= to keep packages by age"), "last=%.20q: expected a number of builds (1 or more)", text)
	}
	return 0, fmt.Errorf("%s=%.20q: expected a number of days (1 or more), such as 14, 14d or 2w", field, text)
}

// value reads a word, or a text in quotes.
func (p *ruleParser) value() (string, error) {
	value, _, err := p.item()
	return value, err
}

// item is like value, but also reports whether there were quotes.
func (p *ruleParser) item() (value string, isQuoted bool, err error) {
	if value, p.rest, isQuoted, err = cutQuoted(p.rest); !isQuoted {
		value = p.word()
	}
	return value, isQuoted, err
}

// word reads the text up to the next separator.
func (p *ruleParser) word() string {
	end := strings.IndexFunc(p.rest, isSeparator)
	if end < 0 {
		end = len(p.rest)
	}
	word := p.rest[:end]
	p.rest = p.rest[end:]
	return word
}

func isSeparator(r rune) bool { return unicode.IsSpace(r) || r == ',' }

// String returns the rule as people write it.
func (r RetentionRule) String() string {
	var fields []string
	add := func(name, value string) {
		if value != "" {
			fields = append(fields, name+"="+value)
		}
	}
	addNumber := func(name string, n int) {
		if n > 0 {
			add(name, strconv.Itoa(n))
		}
	}
	add("product", quoteName(r.Product))
	add("branch", quoteName(r.Branch))
	add("version", quoteName(r.Version))
	for _, pair := range r.Labels.Pairs() {
		key := labelKey.FindString(pair)
		add("label", key+quoteName(pair[len(key):]))
	}
	add("imported", string(r.Imported))
	addNumber("last", r.Last)
	addNumber("days", r.Days)
	addNumber("used", r.Used)
	if r.Forever {
		fields = append(fields, "forever")
	}
	return strings.Join(fields, " ")
}

// quoteName puts a name in quotes if ParseRetentionRules needs them.
func quoteName(name string) string {
	if strings.ContainsFunc(name, isSeparator) || isMisread(name) || strings.Contains(name, "=") {
		return inQuotes(name)
	}
	return name
}

// ParsePinTags reads patterns of Git tags as people type them. A tag has no blanks, so blanks and commas separate patterns.
func ParsePinTags(texts []string) []string {
	patterns := []string{}
	for _, word := range strings.FieldsFunc(invisible.Replace(strings.Join(texts, ",")), isSeparator) {
		if word = strings.Trim(word, doubleQuotes+singleQuotes); word != "" {
			patterns = append(patterns, word)
		}
	}
	return patterns
}
