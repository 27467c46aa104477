package manual

import (
	"html/template"
	"path"
	"strconv"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	tableast "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/text"

	"symkeep/internal/sys/lazyre"
)

// A Page is one rendered Markdown file.
type Page struct {
	Name     string // path of the file
	Title    string
	HTML     template.HTML
	Contents []Heading // second- and third-level headings

	sections []*section
}

// A Heading is a position on a page that links can point to.
type Heading struct {
	Text, Anchor string
	Level        int // 1 for the page title
}

// A section is the unit of search results. It is either the text between two headings, or the table row of a finding code.
type section struct {
	Heading
	page    *Page
	blocks  []string // plain text of each paragraph, table row and code block
	defines []string // flags and other identifiers that begin a table row or a line of help text
}

var (
	notInAnchor = lazyre.New(`[^\p{L}\p{N} _-]`) // characters that GitHub omits from anchors
	findingCode = lazyre.New(`^[A-Z]+(-[A-Z0-9]+)+$`)
	flagInHelp  = lazyre.New(`(?m)^ +(?:-\w, )?(--[\w-]+)(?:\S*| \S+)  `)
)

// scrollable lets keyboard users scroll wide code blocks and tables.
var scrollable = strings.NewReplacer("<pre>", `<pre tabindex="0">`, "<table>", `<div class="scroll" tabindex="0"><table>`, "</table>", "</table></div>")

func parse(source []byte) ast.Node {
	return parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
}

func newRenderer() html.Renderer {
	tables := extension.NewTableHTMLRenderer(extension.WithTableCellAlignMethod(extension.TableCellAlignNone))
	return html.New(html.WithExtensions(tables))
}

func setAttribute(n ast.Node, name, value string) {
	n.SetAttribute(name, text.NewMultiLineValueFromString(value, text.IdentityDecoder))
}

// A pageBuilder collects the sections of a page, and adds the attributes that its HTML needs to the syntax tree.
type pageBuilder struct {
	page    *Page
	source  []byte
	anchors map[string]int // how often each anchor has occurred
	current *section
}

func renderPage(name string, source []byte) (*Page, error) {
	b := pageBuilder{page: &Page{Name: name}, source: source, anchors: map[string]int{}}
	b.current = &section{} // text before the title is not searched
	document := parse(source)
	for _, n := range descendants(document) {
		switch n := n.(type) {
		case *ast.Heading:
			b.addHeading(n)
		case *ast.Paragraph:
			b.current.blocks = append(b.current.blocks, plainText(n, source))
		case *ast.CodeBlock:
			b.addCode(n.Value.Str(source))
		case *tableast.TableRow:
			b.addRow(n)
		case *ast.Link:
			b.replaceOutsideLink(n)
		}
	}
	var rendered strings.Builder
	if err := newRenderer().Render(&rendered, source, document); err != nil {
		return nil, err
	}
	b.page.HTML = template.HTML(scrollable.Replace(rendered.String())) // the renderer escapes text and omits raw HTML
	return b.page, nil
}

// addSection starts a section at a node, and gives the node the same anchor that GitHub would give a heading.
func (b *pageBuilder) addSection(n ast.Node, title string, level int) *section {
	anchor := strings.ReplaceAll(notInAnchor().ReplaceAllString(strings.ToLower(title), ""), " ", "-")
	earlier := b.anchors[anchor]
	b.anchors[anchor]++
	if earlier > 0 {
		anchor += "-" + strconv.Itoa(earlier)
	}
	setAttribute(n, "id", anchor)
	s := &section{Heading: Heading{Text: title, Anchor: anchor, Level: level}, page: b.page}
	b.page.sections = append(b.page.sections, s)
	return s
}

// addHeading starts a section. The first heading becomes the page title, and later ones up to level 3 form the table of contents.
func (b *pageBuilder) addHeading(n *ast.Heading) {
	b.current = b.addSection(n, plainText(n, b.source), n.Level)
	if b.page.Title == "" {
		b.page.Title = b.current.Text
	} else if n.Level <= 3 {
		b.page.Contents = append(b.page.Contents, b.current.Heading)
	}
}

// addCode makes a code block searchable, and records the flags in any help text as defined by the current section.
func (b *pageBuilder) addCode(code string) {
	b.current.blocks = append(b.current.blocks, code)
	for _, match := range flagInHelp().FindAllStringSubmatch(code, -1) {
		b.current.defines = append(b.current.defines, match[1])
	}
}

// addRow makes a table row searchable, and labels its cells with their column headings. A row for a finding code becomes its own
// section.
func (b *pageBuilder) addRow(row *tableast.TableRow) {
	var cells []string
	table := row.Parent().Parent()
	header := table.FirstChild().FirstChild()
	for cell := row.FirstChild(); cell != nil && header != nil; cell = cell.NextSibling() {
		setAttribute(cell, "data-title", plainText(header, b.source)) // phones show the column heading in each cell
		cells = append(cells, plainText(cell, b.source))
		header = header.NextSibling()
	}
	if findingCode().MatchString(cells[0]) {
		s := b.addSection(row, cells[0], b.current.Level+1)
		s.blocks = []string{strings.Join(cells[1:], " – ")}
		return
	}
	b.current.blocks = append(b.current.blocks, strings.Join(cells, " – "))
	for _, w := range splitWords(cells[0]) {
		if w.identifier != "" {
			b.current.defines = append(b.current.defines, w.identifier)
		}
	}
}

// replaceOutsideLink turns a link into plain text if it points to a file outside the manual, which the server cannot show.
func (b *pageBuilder) replaceOutsideLink(link *ast.Link) {
	target := path.Join(path.Dir(b.page.Name), link.Destination.Value(b.source))
	target, outside := strings.CutPrefix(target, "../")
	if !outside {
		return
	}
	label := plainText(link, b.source)
	file, _, _ := strings.Cut(target, "#")
	if !strings.Contains(label, file) {
		label += " (" + file + " in the release)"
	}
	link.Parent().ReplaceChild(link, ast.NewText(text.NewSingleLineValueFromString(label, text.IdentityDecoder)))
}

func descendants(n ast.Node) (all []ast.Node) {
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		all = append(append(all, child), descendants(child)...)
	}
	return all
}

func plainText(n ast.Node, source []byte) string {
	var b strings.Builder
	for _, d := range descendants(n) {
		switch d := d.(type) {
		case *ast.CodeSpan:
			b.WriteString(d.Value.Value(source))
		case *ast.Text:
			b.WriteString(d.Value.Value(source))
			if d.SoftLineBreak() {
				b.WriteByte(' ')
			}
		}
	}
	return b.String()
}
