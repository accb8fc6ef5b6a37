// Package api has the types of a cluster's objects. With encoding/json they look as in `kubectl get -o json`, without
// metadata.managedFields.
package api

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// Object is a pointer to a kind's struct, such as *Pod, or an *Unknown.
type Object interface {
	Meta() *ObjectMeta
	typeMeta() *TypeMeta
}

// TypeMeta names the kind of an object. The library sets it in the objects that it returns, and doesn't need it in others.
type TypeMeta struct {
	APIVersion string `json:"apiVersion,omitempty"`
	Kind       string `json:"kind,omitempty"`
}

func (t *TypeMeta) typeMeta() *TypeMeta { return t }

// Unknown is a custom object, or one of a built-in kind that is newer than this package.
type Unknown struct {
	TypeMeta
	Metadata ObjectMeta `json:"metadata"`
	// JSON is the entire object.
	JSON json.RawMessage `json:"-"`
}

// Meta returns the object's metadata.
func (u *Unknown) Meta() *ObjectMeta { return &u.Metadata }

// Kind describes a type of objects.
type Kind struct {
	Group, Version, Resource, Name string
	Namespaced                     bool
	aliases                        string
	prototype                      Object
}

// Find returns the kind with a name such as "pods", "pod", "po", "Pod" or "deployments.apps".
// A name that this package doesn't have is taken as RESOURCE.GROUP.
func Find(name string) Kind {
	first, group, qualified := strings.Cut(name, ".")
	for _, k := range kinds {
		named := first == k.Resource || first == k.Name || slices.Contains(strings.Fields(k.aliases), first)
		if named && (!qualified || group == k.Group) {
			return k
		}
	}
	return Kind{Group: group, Resource: first}
}

// KindOf returns the kind of an object, which may be a nil pointer. It returns the zero Kind for an *Unknown.
func KindOf(object Object) Kind {
	for _, k := range kinds {
		if reflect.TypeOf(k.prototype) == reflect.TypeOf(object) {
			return k
		}
	}
	return Kind{}
}

// Known reports whether this package has a struct for the kind.
func (k Kind) Known() bool { return k.prototype != nil }

// New returns an empty object of a known kind.
func (k Kind) New() Object {
	object := reflect.New(reflect.TypeOf(k.prototype).Elem()).Interface().(Object)
	*object.typeMeta() = k.TypeMeta()
	return object
}

// TypeMeta returns apiVersion and kind of a known kind's objects.
func (k Kind) TypeMeta() TypeMeta {
	return TypeMeta{strings.TrimPrefix(k.Group+"/"+k.Version, "/"), k.Name}
}

// IntOrString is a number or a text, such as 80, "25%" or "http". One of its fields is set.
type IntOrString struct {
	Number *int32  `fb:"0"`
	Text   *string `fb:"1"`
}

// MarshalJSON returns a JSON number or string.
func (v IntOrString) MarshalJSON() ([]byte, error) {
	if v.Text != nil {
		return json.Marshal(v.Text)
	}
	if v.Number != nil {
		return json.Marshal(v.Number)
	}
	return []byte("0"), nil
}

// UnmarshalJSON accepts a JSON number or string.
func (v *IntOrString) UnmarshalJSON(data []byte) error {
	*v = IntOrString{}
	if data[0] == '"' {
		return json.Unmarshal(data, &v.Text)
	}
	return json.Unmarshal(data, &v.Number)
}

// Ptr returns a pointer to a value, for optional fields. It is the same as new(value).
//
//go:fix inline
func Ptr[T any](value T) *T { return new(value) }
