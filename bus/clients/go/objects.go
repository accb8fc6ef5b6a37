package kubus

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"kubus.local/kubus/api"
	"kubus.local/kubus/internal/flat"
	"kubus.local/kubus/internal/wire"
)

const (
	pageSize  = 500
	maxCauses = 4
)

// Ref names an object.
type Ref struct {
	// Kind is a name such as "pods" or "deployments.apps". It may be empty if a type argument or an object gives the kind.
	Kind string
	// Namespace defaults to "default" for kinds that have namespaces.
	Namespace string
	Name      string
}

// ListOptions selects objects.
type ListOptions struct {
	// Kind is as in Ref.
	Kind string
	// Namespace is empty for all namespaces.
	Namespace string
	// Labels and Fields are selectors, such as "app=web" and "status.phase=Running".
	Labels, Fields string
}

// WriteOptions are the options of Create, Apply, Patch and Delete.
type WriteOptions struct {
	// Causes are the revisions of the events that made the program write; `kubus why` follows them. The last four are kept.
	Causes []uint64
	// Manager owns the written fields. Apply needs one.
	Manager string
	// Force lets Apply take fields from other managers.
	Force bool
	// Subresource is "status", for example.
	Subresource string
	// UID makes the write fail with "Conflict" if the object was replaced.
	UID string
}

// Result is the outcome of a write.
type Result struct {
	// Object is nil if the kind is built in and newer than package api, or the cluster returned no object.
	Object   api.Object
	Revision uint64
	Warnings []string
}

// PatchOperation is a step of a JSON patch (RFC 6902).
type PatchOperation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	From  string `json:"from,omitempty"`
	Value any    `json:"value"`
}

// Get reads an object. T is the type of its kind, such as *api.Pod, or api.Object.
func Get[T api.Object](ctx context.Context, c *Cluster, ref Ref) (object T, err error) {
	kind, err := kindFor(ref.Kind, object)
	if err != nil {
		return object, err
	}
	if !kind.Known() {
		// Only lists are available as JSON.
		items, _, err := List[T](ctx, c, ListOptions{Kind: ref.Kind, Namespace: ref.Namespace, Fields: byName(ref.Name)})
		if err != nil || len(items) == 0 {
			return object, cmp.Or[error](err, errorf("NotFound", "%s %q not found", ref.Kind, ref.Name))
		}
		return items[0], nil
	}
	outcome, err := c.call(ctx, operation(wire.VerbGet, kind, ref), nil)
	if err != nil {
		return object, err
	}
	decoded, err := decode(kind, outcome.Object)
	if err != nil {
		return object, err
	}
	return as[T](decoded)
}

// List reads all matching objects at one revision, and returns that too. T is as in Get.
func List[T api.Object](ctx context.Context, c *Cluster, options ListOptions) (items []T, revision uint64, err error) {
	kind, err := kindFor(options.Kind, *new(T))
	if err != nil {
		return nil, 0, err
	}
	call := func(ctx context.Context, op wire.Operation) (*wire.Outcome, error) { return c.call(ctx, op, nil) }
	revision, err = readPages(ctx, call, kind, options, func(object api.Object) error {
		item, err := as[T](object)
		items = append(items, item)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return items, revision, nil
}

// Create creates an object of a kind that package api has, or a custom object from the JSON of an *api.Unknown.
func (c *Cluster) Create(ctx context.Context, object api.Object, options WriteOptions) (*Result, error) {
	if custom, ok := object.(*api.Unknown); ok {
		return c.createCustom(ctx, custom, options)
	}
	kind := api.KindOf(object)
	if !kind.Known() {
		return nil, errorf("BadRequest", "can't create a %T; use Apply", object)
	}
	op := operation(wire.VerbCreate, kind, Ref{Namespace: object.Meta().Namespace, Name: object.Meta().Name})
	op.Object = flat.Marshal(object)
	return c.write(ctx, kind, op, options)
}

// Apply creates or changes an object by server-side apply. The configuration is an api.Object, which supplies the empty fields
// of ref, or any other value whose JSON is an object with apiVersion and kind.
func (c *Cluster) Apply(ctx context.Context, ref Ref, configuration any, options WriteOptions) (*Result, error) {
	object, typed := configuration.(api.Object)
	kind, err := kindFor(ref.Kind, object)
	if err != nil {
		return nil, err
	}
	if typed {
		ref.Namespace, ref.Name = cmp.Or(ref.Namespace, object.Meta().Namespace), cmp.Or(ref.Name, object.Meta().Name)
	}
	if unknown, ok := object.(*api.Unknown); ok {
		configuration = unknown.JSON
	}
	fields := map[string]json.RawMessage{}
	parts := []any{configuration}
	if kind.Known() {
		parts = []any{kind.TypeMeta(), configuration}
	}
	for _, part := range parts {
		text, err := json.Marshal(part)
		if err == nil {
			err = json.Unmarshal(text, &fields)
		}
		if err != nil {
			return nil, err
		}
	}
	op := operation(wire.VerbApply, kind, ref)
	if !kind.Known() && json.Unmarshal(fields["apiVersion"], &op.APIVersion) != nil {
		return nil, errorf("BadRequest", "the configuration needs an apiVersion")
	}
	if op.Patch, err = json.Marshal(fields); err != nil {
		return nil, err
	}
	return c.write(ctx, kind, op, options)
}

// Patch changes an object. The patch is any value whose JSON is an object (a merge patch), or a []PatchOperation.
// A merge patch with metadata.resourceVersion fails with "Conflict" if the object has changed.
func (c *Cluster) Patch(ctx context.Context, ref Ref, patch any, options WriteOptions) (*Result, error) {
	kind, err := kindFor(ref.Kind, nil)
	if err != nil {
		return nil, err
	}
	op := operation(wire.VerbPatch, kind, ref)
	if op.Patch, err = json.Marshal(patch); err != nil {
		return nil, err
	}
	op.PatchType = wire.PatchTypeMerge
	if op.Patch[0] == '[' {
		op.PatchType = wire.PatchTypeJSON
	}
	return c.write(ctx, kind, op, options)
}

// Delete deletes an object.
func (c *Cluster) Delete(ctx context.Context, ref Ref, options WriteOptions) (*Result, error) {
	kind, err := kindFor(ref.Kind, nil)
	if err != nil {
		return nil, err
	}
	op := operation(wire.VerbDelete, kind, ref)
	op.Propagation = wire.PropagationBackground
	return c.write(ctx, kind, op, options)
}

func (c *Cluster) write(ctx context.Context, kind api.Kind, op wire.Operation, options WriteOptions) (*Result, error) {
	op.FieldManager, op.Force, op.Subresource, op.PreconditionUID = options.Manager, options.Force, options.Subresource, options.UID
	op.FieldValidation = wire.FieldValidationStrict
	var cause *wire.Cause
	if n := len(options.Causes); n > 0 {
		cause = &wire.Cause{Trigger: wire.TriggerEvent, Revisions: options.Causes[max(0, n-maxCauses):]}
	}
	outcome, err := c.call(ctx, op, cause)
	if err != nil {
		return nil, err
	}
	result := &Result{Revision: outcome.Revision, Warnings: outcome.Warnings}
	// Other subresources, such as scale, return a type of their own.
	if op.Subresource == "" || op.Subresource == "status" {
		result.Object, err = decode(kind, outcome.Object)
	}
	return result, err
}

// caller sends an operation to the store.
type caller func(context.Context, wire.Operation) (*wire.Outcome, error)

// readPages requests the next page when `take` has had all objects of the last one. It returns the revision of the list.
func readPages(ctx context.Context, call caller, kind api.Kind, options ListOptions, take func(api.Object) error) (uint64, error) {
	op := wire.Operation{
		Verb: wire.VerbList, Group: kind.Group, Resource: kind.Resource, Namespace: namespaceFor(kind, options.Namespace, ""),
		LabelSelector: options.Labels, FieldSelector: options.Fields, Limit: pageSize,
	}
	if !kind.Known() {
		op.Form = wire.ListFormJSON
	}
	for {
		page, err := call(ctx, op)
		if err != nil {
			return 0, err
		}
		objects, err := objectsOf(kind, page)
		if err != nil {
			return 0, err
		}
		for _, object := range objects {
			if err := take(object); err != nil {
				return 0, err
			}
		}
		if op.ContinueToken = page.ContinueToken; op.ContinueToken == "" {
			return page.Revision, nil
		}
	}
}

func objectsOf(kind api.Kind, page *wire.Outcome) (objects []api.Object, err error) {
	if !kind.Known() && len(page.Items) > 0 {
		return nil, errorf("RequestEntityTooLarge", "an object of %s is too large for JSON; update the library", kind.Resource)
	}
	for _, item := range page.Items {
		object := kind.New()
		if err := flat.Unmarshal(item.Bytes, object); err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
	var texts []json.RawMessage
	if err := json.Unmarshal(slices.Concat([]byte("["), page.Text, []byte("]")), &texts); err != nil {
		return nil, err
	}
	for _, text := range texts {
		object := &api.Unknown{JSON: text}
		if err := json.Unmarshal(text, object); err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
	return objects, nil
}

// decode returns nil if there is no object, or its kind is built in and newer than package api.
func decode(kind api.Kind, data []byte) (api.Object, error) {
	if len(data) == 0 {
		return nil, nil
	}
	if !kind.Known() {
		return decodeCustom(kind, data)
	}
	object := kind.New()
	// A definition that is older than the built-in kind keeps the table of custom objects.
	if kind.Resource == "grpcroutes" || kind.Resource == "backendtlspolicies" {
		if custom, err := decodeCustom(kind, data); custom != nil && err == nil {
			return object, json.Unmarshal(custom.(*api.Unknown).JSON, object)
		}
	}
	return object, flat.Unmarshal(data, object)
}

func as[T api.Object](object api.Object) (T, error) {
	typed, ok := object.(T)
	if !ok {
		return typed, errorf("BadRequest", "the object is a %T, not a %T", object, typed)
	}
	return typed, nil
}

func kindFor(name string, object api.Object) (api.Kind, error) {
	if name != "" {
		return api.Find(name), nil
	}
	if kind := api.KindOf(object); kind.Known() {
		return kind, nil
	}
	return api.Kind{}, errorf("BadRequest", `Kind is empty; name one, such as "pods"`)
}

// namespaceFor ignores the namespace of kinds that have none, as kubectl does.
func namespaceFor(kind api.Kind, namespace, fallback string) string {
	if kind.Namespaced {
		return cmp.Or(namespace, fallback)
	}
	if kind.Known() {
		return ""
	}
	return namespace
}

func operation(verb wire.Verb, kind api.Kind, ref Ref) wire.Operation {
	return wire.Operation{Verb: verb, Group: kind.Group, Resource: kind.Resource, Namespace: namespaceFor(kind, ref.Namespace, "default"), Name: ref.Name}
}

func byName(name string) string {
	return "metadata.name=" + strings.NewReplacer(`\`, `\\`, `,`, `\,`, `=`, `\=`).Replace(name)
}
