package openapi

import (
	_ "embed"
	"encoding/json"
	"reflect"
	"strings"

	"github.com/google/jsonschema-go/jsonschema"
)

// generated has the comments and constants of the Go types in /api/v1. TestDescriptions writes it, and explains how.
//
//go:embed descriptions.json
var generated []byte

// A description is what the Go source says about a type or a field.
type description struct {
	Text   string   `json:"text,omitempty"`
	Values []string `json:"values,omitempty"` // all that it can have; those of its elements if it is a list
}

// descriptions are stored by the name of a type, such as api.Token, or of a field, such as api.Token.Role.
type descriptions map[string]description

func loadDescriptions() (d descriptions, err error) {
	err = json.Unmarshal(generated, &d)
	return d, err
}

// describeStruct adds the descriptions of a struct and its fields to its schema.
func (d descriptions) describeStruct(t reflect.Type, schema *jsonschema.Schema) {
	schema.Description = d[t.String()].Text
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if property := schema.Properties[name]; property != nil && !f.Anonymous {
			d[declaringType(t, f).String()+"."+f.Name].addTo(property)
		}
	}
}

// declaringType returns t, or the embedded struct that a field of t comes from.
func declaringType(t reflect.Type, f reflect.StructField) reflect.Type {
	if len(f.Index) > 1 {
		t = t.FieldByIndex(f.Index[:len(f.Index)-1]).Type
	}
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// describeParam lists the values of a parameter, if its type has constants.
func (d descriptions) describeParam(t reflect.Type, schema *jsonschema.Schema) {
	if t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	description{Values: d[t.String()].Values}.addTo(schema)
}

func (d description) addTo(schema *jsonschema.Schema) {
	schema.Description = d.Text
	for schema.Items != nil {
		schema = schema.Items
	}
	schema.Enum = nil
	for _, value := range d.Values {
		schema.Enum = append(schema.Enum, value)
	}
}
