#include "services/controllers/statefulset/members.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/lib/base/numbers.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/values.h"

namespace kubus::controllers::statefulset {
namespace {

namespace json = boost::json;

json::array claim_templates(const json::object& value) {
  return array_in(object_in(value, "spec"), "volumeClaimTemplates");
}

std::string template_name(const json::value& claim_template) {
  if (!claim_template.is_object()) return "";
  return std::string(text_in(object_in(claim_template.get_object(), "metadata"), "name"));
}

// The claims replace volumes of the template with the same names.
json::array volumes_of(const Object& set, const json::object& value, int64_t ordinal,
                       const json::object& pod_spec) {
  json::array out;
  std::vector<std::string> names = claim_names(set, value, ordinal);
  json::array templates = claim_templates(value);
  for (size_t i = 0; i < names.size(); ++i) {
    out.push_back(json::object{{"name", template_name(templates[i])},
                               {"persistentVolumeClaim", json::object{{"claimName", names[i]}}}});
  }
  for (const json::value& volume : array_in(pod_spec, "volumes")) {
    bool replaced = std::any_of(templates.begin(), templates.end(), [&](const json::value& t) {
      return volume.is_object() && text_in(volume.get_object(), "name") == template_name(t);
    });
    if (!replaced) out.push_back(volume);
  }
  return out;
}

}  // namespace

std::string pod_name(const Object& set, int64_t ordinal) {
  return std::string(set.name()) + "-" + std::to_string(ordinal);
}

std::optional<int64_t> ordinal_of(const Object& set, std::string_view name) {
  size_t dash = name.rfind('-');
  if (dash == std::string_view::npos || name.substr(0, dash) != set.name()) return std::nullopt;
  std::string_view digits = name.substr(dash + 1);
  auto ordinal = leading_integer<int64_t>(digits);
  return std::to_string(ordinal) == digits ? std::optional(ordinal) : std::nullopt;
}

json::object pod_of(const Object& set, const json::object& value, int64_t ordinal,
                    const revisions::Version& version) {
  std::string name = pod_name(set, ordinal);
  json::object pod = pod_from_template(set, version.pod_template(), name);
  json::object& meta = pod["metadata"].as_object();
  json::object labels = object_in(meta, "labels");
  labels["statefulset.kubernetes.io/pod-name"] = name;
  labels["apps.kubernetes.io/pod-index"] = std::to_string(ordinal);
  labels[revisions::kPodLabel] = version.name();
  meta["labels"] = std::move(labels);
  json::object& spec = pod["spec"].as_object();
  spec["hostname"] = name;
  std::string_view service = text_in(object_in(value, "spec"), "serviceName");
  if (!service.empty()) spec["subdomain"] = service;
  json::array volumes = volumes_of(set, value, ordinal, spec);
  if (!volumes.empty()) spec["volumes"] = std::move(volumes);
  return pod;
}

std::vector<std::string> claim_names(const Object& set, const json::object& value,
                                     int64_t ordinal) {
  std::vector<std::string> out;
  for (const json::value& t : claim_templates(value))
    out.push_back(template_name(t) + "-" + pod_name(set, ordinal));
  return out;
}

json::object claim_of(const Object& set, const json::object& value, int64_t ordinal, size_t index) {
  json::array templates = claim_templates(value);
  const json::object& from = templates.at(index).as_object();
  json::object meta = {{"name", claim_names(set, value, ordinal).at(index)}};
  json::object labels = object_in(object_in(from, "metadata"), "labels");
  for (const auto& l : object_in(object_in(object_in(value, "spec"), "selector"), "matchLabels"))
    labels[l.key()] = l.value();
  meta["labels"] = std::move(labels);
  const json::object& annotations = object_in(object_in(from, "metadata"), "annotations");
  if (!annotations.empty()) meta["annotations"] = annotations;
  return {{"metadata", std::move(meta)}, {"spec", object_in(from, "spec")}};
}

std::vector<std::string> possible_sets(const Object& claim) {
  std::vector<std::string> out;
  std::string_view name = claim.name().substr(0, claim.name().rfind('-'));
  for (size_t dash = name.find('-'); dash != std::string_view::npos;
       dash = name.find('-', dash + 1))
    out.push_back(std::string(claim.ns()) + "/" + std::string(name.substr(dash + 1)));
  return out;
}

}  // namespace kubus::controllers::statefulset
