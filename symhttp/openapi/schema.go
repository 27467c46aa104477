package openapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/symid"
)

// schemas describes Go types as JSON Schema. Each struct has one schema with its name, to which other schemas refer.
type schemas struct {
	named map[string]*jsonschema.Schema
	known map[reflect.Type]*jsonschema.Schema // references to schemas in named, and schemas of types with their own JSON form

	descriptions
}

func newSchemas(d descriptions) *schemas {
	text, number := &jsonschema.Schema{Type: "string"}, &jsonschema.Schema{Type: "integer"}
	return &schemas{map[string]*jsonschema.Schema{}, map[reflect.Type]*jsonschema.Schema{
		reflect.TypeFor[catalog.TextList](): {Type: "array", Items: text},
		reflect.TypeFor[time.Time]():        {Type: "string", Format: "date-time"},
		reflect.TypeFor[catalog.Digest]():   {Type: "string", Pattern: "^([0-9a-f]{64})?$"},
		reflect.TypeFor[api.Hex]():          {Type: "string", Pattern: "^0x[0-9a-f]{1,16}$"},
		reflect.TypeFor[[]byte]():           {Type: "string", ContentEncoding: "base64"},
		reflect.TypeFor[json.RawMessage]():  {Description: "any JSON value"},
		reflect.TypeFor[symid.Key](): {
			Type:          "object",
			Properties:    map[string]*jsonschema.Schema{"kind": number, "id": text, "artifact": number, "name": text},
			PropertyOrder: []string{"kind", "id", "artifact", "name"},
			Required:      []string{"kind", "id", "artifact"},
		},
	}, d}
}

// of returns the schema of a type.
func (s *schemas) of(t reflect.Type) (*jsonschema.Schema, error) {
	if err := s.add(t); err != nil {
		return nil, err
	}
	return infer(t, s.known)
}

// add adds the schemas of all structs that a type contains.
func (s *schemas) add(t reflect.Type) error {
	if s.known[t] != nil {
		return nil
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return s.add(t.Elem())
	case reflect.Struct:
		if t.NumField() == 0 {
			s.known[t] = &jsonschema.Schema{Type: "object"}
			return nil
		}
		return s.addStruct(t)
	}
	return nil
}

func (s *schemas) addStruct(t reflect.Type) error {
	name := t.Name()
	if s.named[name] != nil { // a type of another package has this name
		name = path.Base(t.PkgPath()) + "." + name
	}
	s.named[name] = &jsonschema.Schema{}
	s.known[t] = &jsonschema.Schema{Ref: "#/components/schemas/" + name}
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous || !f.IsExported() || f.Tag.Get("json") == "-" {
			continue
		}
		if err := s.add(f.Type); err != nil {
			return err
		}
	}
	known := maps.Clone(s.known)
	delete(known, t)
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous {
			delete(known, f.Type) // JSON has the fields of an embedded struct in t itself
		}
	}
	schema, err := infer(t, known)
	if err != nil {
		return fmt.Errorf("schema of %s: %w", t, err)
	}
	s.describeStruct(t, schema)
	*s.named[name] = *schema
	return nil
}

func infer(t reflect.Type, known map[reflect.Type]*jsonschema.Schema) (*jsonschema.Schema, error) {
	schema, err := jsonschema.ForType(t, &jsonschema.ForOptions{TypeSchemas: known})
	if err == nil {
		correct(schema)
	}
	return schema, err
}

// correct changes a generated schema in three ways. It allows unknown fields, because later versions add fields. It removes the
// type null beside references. It marks integers as int64.
func correct(s *jsonschema.Schema) {
	if s == nil {
		return
	}
	if s.Ref != "" {
		s.Types = nil
	}
	if s.Type == "integer" || slices.Contains(s.Types, "integer") {
		s.Format = "int64"
	}
	if s.AdditionalProperties != nil && s.AdditionalProperties.Not != nil {
		s.AdditionalProperties = nil
	}
	correct(s.AdditionalProperties)
	correct(s.Items)
	for _, p := range s.Properties {
		correct(p)
	}
}
