package symbolicate

import (
	"fmt"
	"os"

	"symkeep/internal/crash/inputs"
	"symkeep/internal/crash/signature"
	"symkeep/internal/render"
	"symkeep/ops"
)

// readRules reads the file of --rules, or else the rules among the files. It returns the other files.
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
