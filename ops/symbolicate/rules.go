package symbolicate

import (
	"fmt"
	"os"

	"symkeep/internal/crash/inputs"
	"symkeep/internal/crash/signature"
	"symkeep/internal/render"
	"symkeep/ops"
)

// readRules loads the grouping rules from --rules or, without that flag, from any rules files among the inputs. It returns the
// inputs that are not rules files.
func (o *options) readRules(files []inputs.File) (others []inputs.File, err error) {
	for _, f := range files {
		if !signature.IsRulesFile(f.Name) {
			others = append(others, f)
		} else if o.rulesFile == "" && err == nil {
			fmt.Fprintln(o.env.Stderr, "using the rules in", render.CleanLine(f.Name))
			err = o.readRulesFile(f.Name)
		}
	}
	if o.rulesFile != "" {
		err = o.readRulesFile(o.rulesFile)
	}
	return others, err
}

// readRulesFile adds the grouping rules in a file to o.rules. Any failure is a usage error.
func (o *options) readRulesFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return ops.Usage("rules: %v", err)
	}
	defer file.Close()
	if err := o.rules.Read(file); err != nil {
		return ops.Usage("%s: %v", path, err)
	}
	return nil
}
