// A set of field paths, as in managedFields: a trie of steps. Stored in a compact form, shown as
// FieldsV1.
#pragma once

#include <boost/container/flat_map.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::patch {

namespace json = boost::json;

// The form of managedFields[].fieldsV1 in a value: FieldsV1, or the compact form in a string. The
// latter is much cheaper, and for values that are only encoded again (codec::from_value) or read by
// managers_of.
enum class FieldsForm : uint8_t { kShown, kOpaque };

// One level of the trie. `steps` maps a FieldsV1 step — "f:spec", "k:{\"name\":\"a\"}", "v:\"x\"" —
// to the next level; `member`: the path up to here is itself in the set (the "." of FieldsV1, or a
// leaf).
struct FieldSet {
  boost::container::flat_map<std::string, FieldSet, std::less<>> steps;
  bool member = false;

  bool empty() const { return steps.empty() && !member; }
  friend bool operator==(const FieldSet&, const FieldSet&) = default;

  // Every field that `value` sets, by the list and map types of `type`. apiVersion, kind and the
  // metadata fields that the server writes (name, namespace, uid, resourceVersion, generation,
  // creationTimestamp, managedFields, …) are left out.
  static FieldSet of(const schema::TypeInfo& type, const json::value& value);

  FieldSet united(const FieldSet& other) const;
  FieldSet without(const FieldSet& other) const;
  FieldSet common(const FieldSet& other) const;

  json::value to_fields_v1(json::storage_ptr sp = {}) const;
  static Result<FieldSet> from_fields_v1(const json::value& fields);
  // Compact form: preorder; one byte of step kind, varint length, text. kBadRequest: truncated or
  // too deep.
  void to_compact(Buffer* out) const;
  static Result<FieldSet> from_compact(ByteView bytes);
  // Appends the text of to_fields_v1() without a value in between. Returns false, and appends
  // nothing, if the form is malformed.
  static bool compact_to_json(ByteView compact, std::string* out);
  // Whether a sound compact form shares a field with `other`, or is empty.
  static bool meet(ByteView compact, const FieldSet& other);
  static bool nothing_in(ByteView compact);
  // Returns the union with a sound compact form, in that form. nullopt: it would be malformed.
  std::optional<Buffer> united_with_compact(ByteView compact) const;
  // FieldsForm::kOpaque and back. Malformed input becomes the empty set; nullopt: not an opaque
  // string.
  static json::string opaque(ByteView compact, json::storage_ptr sp);
  static std::optional<ByteView> compact_in(const json::value& fields);
  // Dotted paths for people: "spec.replicas", `spec.containers[name=web].image`; a path includes
  // everything below it. Up to `most` paths.
  std::vector<std::string> paths(size_t most) const;
};

// The difference of two values. Both halves together are an event's changed paths.
struct Difference {
  FieldSet changed;  // fields whose values differ, or that only `after` sets
  FieldSet removed;  // fields that only `before` sets
};
// `before` null: a create. Structs and lists that an empty object shows count as existing before,
// so only fields below them are new.
Difference difference(const schema::TypeInfo& type, const json::value& before,
                      const json::value& after);

// The step of a list's element under its keys ("k:{…}"); "" if it has none of them. Missing keys
// count as their schema's default.
std::string element_step(const schema::FieldInfo& list, const json::value& element);

}  // namespace kubus::patch
