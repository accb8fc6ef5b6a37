// Metadata rules, the same for all kinds.
#pragma once

#include <boost/json/object.hpp>

#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {

// Sets the namespace, a generated name and the server-managed fields of a new object. Returns
// kBadRequest if the object names another namespace than the request.
Status prepare_meta(Context& ctx, json::object& object);
// Restores the server-managed fields. Returns kBadRequest if the name or namespace differs.
Status carry_meta(const json::object& before, json::object& after);
// Checks names, labels, annotations, finalizers and owners. `before` is null on create.
void check_meta(const KindBehaviour& kind, const json::object* before, const json::object& object,
                FieldErrors* errors);
// Returns the rule that the name of a finalizer breaks, or "": it must have a domain, as in
// example.com/cleanup, or be one of Kubernetes' own.
std::string check_finalizer(std::string_view name);
// Returns a warning if a custom object gets a finalizer without a domain, which it may have.
std::vector<std::string> finalizer_warnings(const json::object* before, const json::object& after);
// Adds a finalizer to the metadata of an object, unless it is there.
void add_finalizer(json::object& object, std::string_view finalizer);
void check_labels(const json::object& labels, const std::string& path, FieldErrors* errors);
void check_annotations(const json::object& annotations, const std::string& path,
                       FieldErrors* errors);

// Returns the rule that the name breaks, or "". It permits names such as system:discovery: anything
// that can be part of a path.
std::string check_path_segment(std::string_view name);

}  // namespace kubus::store::kinds
