package kubus

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"kubus.local/kubus/api"
	"kubus.local/kubus/internal/flat"
	"kubus.local/kubus/internal/wire"
)

// customObject is the table of all custom kinds.
type customObject struct {
	Metadata   api.ObjectMeta `fb:"0"`
	APIVersion string         `fb:"1"`
	Kind       string         `fb:"2"`
	Body       []byte         `fb:"3"`
}

// decodeCustom returns nil for an object of a built-in kind that is newer than package api.
func decodeCustom(kind api.Kind, data []byte) (api.Object, error) {
	var table customObject
	if flat.Unmarshal(data, &table) != nil || !strings.HasPrefix(table.APIVersion, kind.Group+"/") {
		return nil, nil
	}
	fields, err := flat.ReadBody(table.Body)
	if err != nil {
		return nil, err
	}
	fields["apiVersion"], fields["kind"], fields["metadata"] = table.APIVersion, table.Kind, table.Metadata
	object := &api.Unknown{APIVersion: table.APIVersion, Kind: table.Kind, Metadata: table.Metadata}
	object.JSON, err = json.Marshal(fields)
	return object, err
}

// createCustom creates the object in the JSON of `object`.
func (c *Cluster) createCustom(ctx context.Context, object *api.Unknown, options WriteOptions) (*Result, error) {
	var head api.Unknown
	if err := json.Unmarshal(object.JSON, &head); err != nil {
		return nil, errorf("BadRequest", "JSON is not an object: %v", err)
	}
	kinds, _, err := List[*api.CustomKind](ctx, c, ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, custom := range kinds {
		spec := custom.Spec
		if !spec.Served || spec.Kind != head.Kind || !strings.HasPrefix(head.APIVersion, spec.Group+"/") {
			continue
		}
		kind, ref := api.Find(spec.Plural+"."+spec.Group), Ref{Name: head.Metadata.Name}
		if spec.Namespaced {
			ref.Namespace = cmp.Or(head.Metadata.Namespace, "default")
		}
		op := operation(wire.VerbCreate, kind, ref)
		op.Patch, op.APIVersion = object.JSON, head.APIVersion
		return c.write(ctx, kind, op, options)
	}
	return nil, errorf("NotFound", "no CustomResourceDefinition has the kind %q of %q", head.Kind, head.APIVersion)
}
