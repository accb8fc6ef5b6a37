#include "cli/compose/selecting.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli::compose {

namespace json = boost::json;

Translation only(Translation all, const std::vector<std::string>& services, bool dependencies) {
  if (services.empty()) return all;
  std::set<std::string> wanted(services.begin(), services.end()), images;
  std::set<ObjectName> mounted;
  // Backwards, a service comes before those that it depends on.
  for (auto w = all.workloads.rbegin(); w != all.workloads.rend(); ++w) {
    if (wanted.count(w->service) == 0) {
      all.inactive.insert(w->guests.begin(), w->guests.end());
      all.inactive.insert(w->service);
      continue;
    }
    if (!dependencies)
      std::erase_if(w->after, [&](const Dependency& d) { return !wanted.contains(d.service); });
    for (const Dependency& d : w->after) wanted.insert(d.service);
    mounted.merge(sources_of(w->object));
    for (const json::value& container : all_containers(pod_spec_of(w->object)))
      images.insert(string_in(container, "image"));
  }
  std::erase_if(all.workloads, [&](const Workload& w) { return wanted.count(w.service) == 0; });
  std::erase_if(all.builds, [&](const Build& build) { return images.count(build.image) == 0; });
  json::array shared;
  for (const json::value& object : all.shared) {
    const json::value* service =
        object.at("metadata").at("labels").as_object().if_contains(kServiceLabel);
    if (mounted.count({line_at(object, "/kind"), line_at(object, "/metadata/name")}) != 0 ||
        (service != nullptr && wanted.count(service->as_string().c_str()) != 0))
      shared.push_back(object);
  }
  all.shared = std::move(shared);
  return all;
}

ObjectName name_of_manifest(const json::object& manifest) {
  return {string_in(manifest, "kind"), string_in(value_in(manifest, "metadata"), "name")};
}

Format format_in(const json::object& manifest) {
  const json::value& annotations = value_in(value_in(manifest, "metadata"), "annotations");
  return static_cast<Format>(leading_integer<uint8_t>(text_in(annotations, kFormatAnnotation), 1));
}

void set_format(Format format, json::object* manifest) {
  make_object(make_object(*manifest, "metadata"), "annotations")[kFormatAnnotation] =
      std::to_string(static_cast<int>(format));
}

json::object as_workload(json::object pod) {
  json::object out;
  pod_template_in(out) = std::move(pod);
  return out;
}

const json::object& pod_template_of(const json::object& workload) {
  const json::object& spec = kubus::object_in(workload, "spec");
  if (spec.contains("jobTemplate")) return pod_template_of(kubus::object_in(spec, "jobTemplate"));
  return kubus::object_in(spec, "template");
}

json::object& pod_template_in(json::object& workload) {
  json::object& spec = make_object(workload, "spec");
  if (spec.contains("jobTemplate")) return pod_template_in(make_object(spec, "jobTemplate"));
  return make_object(spec, "template");
}

json::object& pod_spec_in(json::object& workload) {
  return make_object(pod_template_in(workload), "spec");
}

const json::object& pod_spec_of(const json::object& workload) {
  return kubus::object_in(pod_template_of(workload), "spec");
}

std::vector<json::object*> containers_in(json::object& pod_spec) {
  std::vector<json::object*> out;
  for (const char* list : {"containers", "initContainers"}) {
    if (!pod_spec.contains(list)) continue;
    for (json::value& container : make_array(pod_spec, list)) out.push_back(&container.as_object());
  }
  return out;
}

static json::value entry_named(const json::array& entries, std::string_view name) {
  for (const json::value& entry : entries) {
    if (text_in(entry, "name") == name) return entry;
  }
  return nullptr;
}

json::value container_named(const json::object& workload, std::string_view name) {
  return entry_named(all_containers(pod_spec_of(workload)), name);
}

json::value container_status(const json::object& pod, std::string_view name) {
  const json::value& status = value_in(pod, "status");
  json::value found = entry_named(array_in(status, "containerStatuses"), name);
  return found.is_null() ? entry_named(array_in(status, "initContainerStatuses"), name) : found;
}

std::string MountedVolume::claim() const {
  return line_at(volume, "/persistentVolumeClaim/claimName");
}

std::map<std::string, MountedVolume> volumes_by_path(const json::object& workload,
                                                     std::string_view container) {
  std::map<std::string, MountedVolume> out;
  const json::value fields = container_named(workload, container);
  for (const json::value& mount : array_in(fields, "volumeMounts"))
    out[string_in(mount, "mountPath")] = {
        mount, entry_named(array_in(pod_spec_of(workload), "volumes"), text_in(mount, "name"))};
  return out;
}

json::array all_containers(const json::object& pod_spec) {
  json::array out = array_in(pod_spec, "initContainers");
  for (const json::value& container : array_in(pod_spec, "containers")) out.push_back(container);
  return out;
}

std::set<ObjectName> sources_of(const json::object& workload) {
  constexpr const char* kSources[][2] = {
      {"PersistentVolumeClaim", "/persistentVolumeClaim/claimName"},
      {"ConfigMap", "/configMap/name"},
      {"Secret", "/secret/secretName"}};
  std::set<ObjectName> out;
  for (const json::value& container : all_containers(pod_spec_of(workload))) {
    for (const json::value& variable : array_in(container, "env")) {
      std::string name = line_at(variable, "/valueFrom/secretKeyRef/name");
      if (!name.empty()) out.emplace("Secret", name);
    }
  }
  for (const json::value& volume : array_in(pod_spec_of(workload), "volumes")) {
    for (const auto& [kind, pointer] : kSources) {
      json::value name = value_at(volume, pointer);
      if (name.is_string()) out.emplace(kind, name.get_string().c_str());
    }
  }
  return out;
}

const Workload* find_workload(const Translation& translation, std::string_view service) {
  for (const Workload& workload : translation.workloads) {
    if (workload.service == service || is_among(workload.guests, service)) return &workload;
  }
  return nullptr;
}

json::value value_at(const json::value& in, std::string_view pointer) {
  json::error_code code;
  const json::value* found = in.find_pointer(pointer, code);
  return found == nullptr ? json::value() : *found;
}

std::string line_at(const json::value& in, std::string_view pointer) {
  json::value found = value_at(in, pointer);
  std::string text = found.is_string() ? std::string(found.get_string()) : "";
  std::replace(text.begin(), text.end(), '\n', ' ');
  return printable(text.erase(text.find_last_not_of(' ') + 1));
}

}  // namespace kubus::cli::compose
