// What a service's image declares, and the volumes without a name.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "cli/compose/mounts.h"
#include "cli/compose/selecting.h"
#include "cli/compose/values.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

std::set<std::string> listed_paths(const Service& s, const char* field) {
  std::set<std::string> out;
  if (const Node* paths = s.node.find(field)) {
    for (const std::string& path : texts_of(*paths)) out.insert(normal_path(path));
  }
  return out;
}

// Returns the paths at which the running service mounts its claim of unnamed volumes.
std::set<std::string> kept_paths(const Service& s) {
  std::set<std::string> out;
  for (const auto& [path, mounted] : volumes_by_path(s.running(), s.name)) {
    if (mounted.claim() == claim_of_unnamed_volumes(s.project.name, s.name)) out.insert(path);
  }
  return out;
}

// The hash keeps "/a/b" and "/a-b" apart.
std::string folder_for_path(const std::string& path) {
  constexpr size_t kHashDigits = 6;
  return object_name(path) + "-" + agents::sha256(path).substr(0, kHashDigits);
}

std::string mount_replica_folder(Service& s, const Node& at, const Mount& m) {
  const std::string claim = claim_of_unnamed_volumes(s.project.name, s.name);
  if (!s.container.contains("env")) {
    json::object variable{{"name", containers::kReplicaVariable}};
    make_object(make_object(variable, "valueFrom"), "fieldRef")["fieldPath"] =
        fmt::format("metadata.annotations['{}']", containers::kReplica);
    make_array(s.container, "env").emplace_back(std::move(variable));
    s.objects.emplace_back(claim_manifest(claim, kClaimSize));
  }
  s.annotations[containers::kReplica] = "1";
  s.writes = true;
  std::string name = mount(s, at, kUnnamedVolumesPrefix + s.name,
                           {{"persistentVolumeClaim", json::object{{"claimName", claim}}}}, m);
  json::object& place = s.mounts.back().as_object();
  place.erase("subPath");
  place["subPathExpr"] =
      fmt::format("{}/{}", containers::kReplicaFolder, folder_for_path(normal_path(m.target)));
  return name;
}

bool keeps_volume(Service& s, const Node& at, const std::string& path) {
  if (listed_paths(s, kDisposableField).contains(path) || s.replicas == Replicas::kOneOff)
    return false;
  const bool is_wanted = listed_paths(s, kKeepField).contains(path) || kept_paths(s).contains(path);
  if (is_temporary_folder(path) && !is_wanted) return false;
  if (s.replicas == Replicas::kUnnumbered) {
    s.report.note(at, printable(path) +
                          " is emptied when the Pod is replaced, because the Pods of a global "
                          "service or a parallel Job have no volumes of their own");
    return false;
  }
  if (is_wanted) return true;
  if (s.format() < Format::kLikeDocker) {
    s.report.note(at, fmt::format("{0} is emptied when the Pod is replaced; name the volume, or "
                                  "write `{1}: [{0}]`, to keep its files",
                                  printable(path), kKeepField));
    return false;
  }
  s.report.note(
      at, fmt::format("{0} keeps the files of its volume {1} until `down --volumes`, so it stays "
                      "on one machine and stops before an update; `{2}: [{1}]` gives them up",
                      s.name, printable(path), kDisposableField));
  return true;
}

void add_image_volumes(Service& s) {
  std::set<std::string> paths = listed_paths(s, kKeepField);
  if (s.image_config() == nullptr) {
    paths.merge(kept_paths(s));
  } else {
    for (const auto& volume : kubus::object_in(*s.image_config(), "Volumes"))
      paths.insert(normal_path("/" + std::string(volume.key())));
  }
  for (const std::string& path : paths) {
    if (!is_mounted(s, path)) add_unnamed_volume(s, s.node, {.target = path});
  }
  for (const std::string& path : kept_paths(s)) {
    auto is_kept = [&](const json::value& m) {
      return text_in(m, "mountPath") == path && !text_in(m, "subPathExpr").empty();
    };
    if (s.replicas != Replicas::kOneOff && std::ranges::none_of(s.mounts, is_kept))
      s.report.note(
          s.node,
          fmt::format("{} no longer sees its files in {}; they stay in the claim {}", s.name,
                      printable(path), claim_of_unnamed_volumes(s.project.name, s.name)));
  }
}

// Returns the file's healthcheck, with the image's values for those that it lacks.
Node completed_healthcheck(const Service& s) {
  constexpr double kSecond = 1e9;
  const Node* given = s.node.find("healthcheck");
  Node out = given != nullptr ? *given : Node();
  if (s.format() < Format::kNewProject || s.image_config() == nullptr) return out;
  const json::value& declared = value_in(*s.image_config(), "Healthcheck");
  std::vector<std::string> test;
  for (const json::value& word : array_in(declared, "Test"))
    test.emplace_back(word.is_string() ? word.get_string().c_str() : "");
  if (test.size() < 2) return out;
  out.type = Node::Type::kMap;
  if (out.find("test") == nullptr) out.set("test", s.node.list_here(test));
  for (const auto& [field, unit] :
       {std::pair("Interval", kSecond), {"Timeout", kSecond}, {"Retries", 1.0}}) {
    auto number =
        std::llround(std::ceil(static_cast<double>(kubus::number_in(declared, field)) / unit));
    if (number > 0 && out.find(to_lower(field)) == nullptr)
      out.set(to_lower(field), s.node.scalar_here(std::to_string(number)));
  }
  return out;
}

}  // namespace

std::string claim_of_unnamed_volumes(const std::string& project, const std::string& service) {
  return kUnnamedVolumesPrefix + service + "." + project;
}

bool is_temporary_folder(std::string_view path) {
  return path == "/tmp" || path == "/var/tmp" || path == "/run" || path == "/var/run";
}

void add_unnamed_volume(Service& s, const Node& at, const Mount& m) {
  std::string name = keeps_volume(s, at, normal_path(m.target))
                         ? mount_replica_folder(s, at, m)
                         : mount(s, at, "", {{"emptyDir", json::object()}}, m);
  if (m.copy) s.annotate(containers::kFillFromImage, name);
}

void set_disposable(Service& s, const Node& paths) {
  for (const std::string& path : listed_paths(s, kDisposableField)) {
    if (!path.starts_with('/'))
      s.report.error(paths, "expected an absolute path in the container, not \"" + path + "\"");
    if (listed_paths(s, kKeepField).contains(path))
      s.report.error(paths, path + " is also in " + kKeepField);
    s.disposable.emplace(s.name, path);
  }
}

std::set<std::pair<int64_t, std::string>> ports_of_image(const Service& s) {
  std::set<std::pair<int64_t, std::string>> out;
  if (s.image_config() == nullptr) return out;
  for (const auto& port : kubus::object_in(*s.image_config(), "ExposedPorts")) {
    if (int64_t number = leading_integer<uint16_t>(port.key()); number > 0)
      out.emplace(number, port.key().ends_with("/udp") ? "UDP" : "TCP");
  }
  return out;
}

void apply_image(Service& s) {
  const auto& images = s.project.facts.images;
  if (auto image = images.find(s.name); image != images.end()) {
    if (image->second.name != text_in(s.container, "image"))
      s.container["imagePullPolicy"] = "IfNotPresent";
    s.container["image"] = image->second.name;
    if (!image->second.architecture.empty())
      make_object(s.pod, "nodeSelector")["kubernetes.io/arch"] = image->second.architecture;
  }
  if (s.build) s.build->keeps_healthcheck = s.format() >= Format::kNewProject;
  add_image_volumes(s);
  if (Node check = completed_healthcheck(s); check.is_map()) set_healthcheck(s, check);
}

}  // namespace kubus::cli::compose
