#include "cli/objects/editing.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "cli/objects/printer.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/yaml.h"
#include "services/history/undo/revert.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

std::string patch_between(const json::value& from, const json::value& to) {
  json::object patch = inquiry::merge_patch(from.as_object(), to.as_object());
  return patch.empty() ? "" : json::serialize(patch);
}

std::vector<json::object*> containers_in(const schema::KindInfo& kind, json::value* object) {
  std::string_view resource = kind.builtin_resource();
  std::string spec = resource == "pods"           ? "/spec"
                     : resource == "podtemplates" ? "/template/spec"
                     : resource == "cronjobs"     ? "/spec/jobTemplate/spec/template/spec"
                                                  : "/spec/template/spec";
  std::vector<json::object*> out;
  for (const char* list : {"/initContainers", "/containers"}) {
    boost::system::error_code absent;
    json::value* containers = object->find_pointer(spec + list, absent);
    if (containers == nullptr || !containers->is_array()) continue;
    for (json::value& container : containers->get_array()) {
      if (container.is_object()) out.push_back(&container.get_object());
    }
  }
  return out;
}

}  // namespace

Result<json::value> parse_edited(const schema::KindInfo& kind, const json::value& original,
                                 std::string_view text) {
  auto documents = codec::parse_yaml(text);
  if (!documents) return Error(Code::kBadRequest, documents.error().message);
  if (documents->size() != 1 || !documents->front().value.is_object())
    return Error(Code::kBadRequest, "the file must contain one object");
  codec::Document& edited = documents->front();
  auto identity = [](const json::value& object) {
    const json::object& metadata = object_in(object, "metadata");
    return std::tuple(text_in(object, "apiVersion"), text_in(object, "kind"),
                      text_in(metadata, "namespace"), text_in(metadata, "name"));
  };
  if (identity(edited.value) != identity(original))
    return Error(Code::kBadRequest, "apiVersion, kind, namespace and name can't be changed");
  if (auto bytes = codec::from_value(kind, edited.value, &edited.problems); !bytes)
    return Error(Code::kBadRequest, bytes.error().message);
  if (edited.problems.empty()) return std::move(edited.value);
  const codec::Problem& first = edited.problems.front();
  return Error(Code::kBadRequest, first.message + did_you_mean(first.hint));
}

Result<std::string> patch_of_edit(const schema::KindInfo& kind, const json::value& original,
                                  const json::value& edited, const json::value& current) {
  // The edit is the revert of a change from the edited version to the original.
  inquiry::Reverted merged = inquiry::revert(*kind.type, edited, original, current);
  if (merged.conflicts.empty()) return patch_between(current, merged.value);
  return Error(Code::kInvalid, fmt::format("these fields were changed while you edited them: {}",
                                           fmt::join(merged.conflicts, ", ")));
}

Result<std::string> patch_of_images(const Object& object, const std::vector<KeyChange>& images) {
  const json::value before = document_of(object);
  json::value after = before;
  std::vector<json::object*> containers = containers_in(object.kind(), &after);
  std::string name = display_name(object.kind(), object.name());
  if (containers.empty()) return Error(Code::kInvalid, name + " has no containers");
  for (const KeyChange& image : images) {
    std::vector<std::string> others;
    for (json::object* container : containers) {
      if (image.key == "*" || text_in(*container, "name") == image.key) {
        (*container)["image"] = image.value.value_or("");
      } else {
        others.push_back(printable(text_in(*container, "name")));
      }
    }
    if (others.size() < containers.size()) continue;
    return Error(Code::kInvalid, fmt::format("{} has no container \"{}\"; its containers are {}",
                                             name, printable(image.key), fmt::join(others, ", ")));
  }
  return patch_between(before, after);
}

}  // namespace kubus::cli
