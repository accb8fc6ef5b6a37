// The checks of embedded resources.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/structural/checks.h"

namespace kubus::structural {
namespace {

constexpr int64_t kMaxAnnotationBytes = 256 * 1024;

void check_text(std::string_view text, const std::string& wrong, const Path& path, Report* report) {
  if (!wrong.empty()) report->invalid(path, json::value(text), wrong);
}

void check_path_segment(std::string_view name, const Path& path, Report* report) {
  for (char c : {'/', '%'}) {
    if (name.find(c) != name.npos)
      check_text(name, fmt::format("may not contain '{}'", c), path, report);
  }
}

void check_labels_and_annotations(const json::value& metadata, const Path& path, Report* report) {
  for (const auto& entry : object_in(metadata, "labels")) {
    std::string_view key = entry.key(), value = text_in(object_in(metadata, "labels"), key);
    check_text(key, validation::check_qualified_name(key), path.child("labels"), report);
    check_text(value, validation::check_label_value(value), path.child("labels"), report);
  }
  int64_t bytes = 0;
  for (const auto& entry : object_in(metadata, "annotations")) {
    std::string_view key = entry.key();
    check_text(key, validation::check_qualified_name(to_lower(key)), path.child("annotations"),
               report);
    bytes +=
        static_cast<int64_t>(key.size() + text_in(object_in(metadata, "annotations"), key).size());
  }
  if (bytes > kMaxAnnotationBytes) report->too_long(path.child("annotations"), kMaxAnnotationBytes);
}

void check_resource(const json::object& resource, const Path& path, Report* report) {
  for (std::string_view key : {"apiVersion", "kind"}) {
    std::string_view text = text_in(resource, key);
    std::string wrong;
    if (!resource.contains(key)) {
      report->required(path.child(key));
    } else if (text.empty()) {
      wrong = "must not be empty";
    } else if (key == "kind") {
      wrong = validation::check_dns1035_label(to_lower(text));
      if (!wrong.empty()) wrong.insert(0, "may have mixed case, but should otherwise match: ");
    } else if (std::ranges::count(text, '/') > 1) {
      wrong = fmt::format("unexpected GroupVersion string: {}", text);
    }
    check_text(text, wrong, path.child(key), report);
  }
  check_embedded_metadata(value_in(resource, "metadata"), path.child("metadata"), report);
}

}  // namespace

void check_embedded_metadata(const json::value& metadata, const Path& path, Report* report) {
  check_path_segment(text_in(metadata, "generateName"), path.child("generateName"), report);
  std::string_view name = text_in(metadata, "name"), ns = text_in(metadata, "namespace");
  if (name == "." || name == "..")
    check_text(name, fmt::format("may not be '{}'", name), path.child("name"), report);
  check_path_segment(name, path.child("name"), report);
  if (!ns.empty())
    check_text(ns, validation::check_dns1123_label(ns), path.child("namespace"), report);
  if (int64_t generation = number_in(metadata, "generation"); generation < 0)
    report->invalid(path.child("generation"), generation, "must be greater than or equal to 0");
  check_labels_and_annotations(metadata, path, report);
  Path owners = path.child("ownerReferences");
  int controllers = 0;
  for (const json::value& owner : array_in(metadata, "ownerReferences")) {
    for (std::string_view key : {"apiVersion", "kind", "name", "uid"}) {
      if (text_in(owner, key).empty()) report->invalid(owners.child(key), "", "must not be empty");
    }
    if (flag_in(owner, "controller") && ++controllers == 2)
      report->invalid(owners, owner, "Only one reference can have Controller set to true");
  }
  for (const json::value& finalizer : array_in(metadata, "finalizers")) {
    std::string_view text = finalizer.is_string() ? std::string_view(finalizer.get_string()) : "";
    check_text(text, validation::check_qualified_name(text), path.child("finalizers"), report);
  }
}

void check_embedded(const Node& node, const json::value& value, const Path& path, Run* run) {
  if (!node.has(kEmbedded) || !run->spend(10)) return;
  if (const json::object* object = value.if_object()) {
    if (node.embedded && node.number != 0) check_resource(*object, path, &run->report);
    for (const auto& [key, member] : *object) {
      if (const Node* child = node.member(key))
        check_embedded(*child, member, node.values ? path.key(key) : path.child(key), run);
    }
  } else if (const json::array* items = value.if_array()) {
    for (size_t i = 0; node.items && i < items->size(); ++i)
      check_embedded(*node.items, (*items)[i], path.index(i), run);
  }
}

}  // namespace kubus::structural
