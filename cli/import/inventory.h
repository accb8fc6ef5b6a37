// The objects of a cluster, as `kubus import` works with them. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/command/machine.h"
#include "cli/portable/cleaning.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::cli::moving {

namespace json = boost::json;
using portable::among;

struct Item {
  explicit Item(Object from);

  const schema::KindInfo& kind() const { return object.kind(); }
  std::string_view resource() const { return kind().builtin_resource(); }
  std::string name() const { return object.key().str(); }  // "deployments.apps/shop/web"
  const json::value& meta() const { return value_in(value, "metadata"); }
  const json::value& spec() const { return value_in(value, "spec"); }
  const json::value& status() const { return value_in(value, "status"); }
  // These two return "" if there is none.
  std::string_view label(std::string_view key) const { return object.label(key).value_or(""); }
  std::string_view annotation(std::string_view key) const {
    return object.annotation(key).value_or("");
  }

  Object object;
  json::value value;
};

struct Inventory {
  void add(Object object);
  // Returns null if there is no such object.
  const Item* find(const std::string& name) const;
  const Item* claim(std::string_view ns, std::string_view name) const;
  const Item* volume_of(const Item& claim) const;
  // Returns the objects whose names start with this, as in "pods/" or "pods/shop/".
  std::vector<const Item*> starting_with(const std::string& prefix) const;
  // Returns the uid of kube-system, which identifies the cluster; "" if it is missing.
  std::string identity() const;

  std::map<std::string, Item> items;  // by name()
  // Why Kubus can't hold an object or a kind, by its name.
  std::map<std::string, std::string> refused;
  // The fields that Kubus doesn't have, by the name of their object.
  std::map<std::string, std::vector<std::string>> dropped_fields;
  std::set<std::string> forbidden;  // resources that couldn't be read
};

// Decodes objects that have apiVersion and kind. Their own definitions come before `kinds`.
Inventory inventory_of(std::vector<json::value> documents, const schema::Registry& kinds);

// Returns the value at a JSON pointer, or null.
const json::value& at_path(const json::value& in, std::string_view path);
// Returns the object at `path`, which it creates if needed.
json::object& make_path(json::value* in, std::initializer_list<std::string_view> path);

}  // namespace kubus::cli::moving
