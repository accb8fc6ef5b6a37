#include "cli/compose/machines.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "cli/apply/applying.h"
#include "cli/compose/mounts.h"
#include "cli/compose/selecting.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr const char *kHostLabel = "kubernetes.io/hostname", *kMachineVolume = "kubus-machine";
// Ends the key of the record with the paths in a service's containers, one on each line.
constexpr const char* kMountsSuffix = ".mounts";
constexpr const char* kAdviceForFolders =
    "Use a named volume for data, `configs` for a file, or COPY in the Dockerfile for code";

bool is_on_every_machine(const MachinePath& mounted) {
  constexpr std::string_view kPaths[] = {"/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo",
                                         "/etc/ssl/certs", "/lib/modules",  "/dev/net/tun",
                                         "/dev/fuse",      "/dev/urandom"};
  return std::ranges::count(kPaths, mounted.path) > 0;
}

// Returns "" if this machine is no node of the cluster.
std::string own_node(Session& session) {
  if (session.is_remote()) return "";
  auto config = read_config(session.layout());
  return config ? config->node : "";
}

// Returns the workload's hostPath for the path, or null.
json::value mounted_path(const json::object& workload, std::string_view path) {
  for (const json::value& volume : array_in(pod_spec_of(workload), "volumes")) {
    if (text_in(value_in(volume, "hostPath"), "path") == path) return value_in(volume, "hostPath");
  }
  return nullptr;
}

std::string named_node(const Workload& workload) {
  return string_in(value_in(pod_spec_of(workload.object), "nodeSelector"), kHostLabel);
}

// Whether the workload mounts a path that ties it to a machine already.
bool has_machine(const Workload& workload, const json::object& before) {
  return std::ranges::any_of(workload.paths, [&](const MachinePath& one) {
    return !is_on_every_machine(one) && !mounted_path(before, one.path).is_null();
  });
}

json::object present_fields(Session& session, const Place& place, const Workload& workload) {
  // Its kind may have been another one.
  auto all = workloads_of(session, place);
  if (!all) return {};
  auto found = std::ranges::find(*all, workload.service, &Object::name);
  return found == all->end() ? json::object() : fields_in(*found);
}

bool has_one_node(Session& session) {
  auto nodes = session.list_all(schema::builtin_kind("", "nodes"), "", guests::kOtherNodes, "");
  return nodes && nodes->items.size() <= 1;
}

// Returns the paths that tie a Pod to its machine.
std::set<std::string> paths_of_pod(const Object& pod) {
  std::set<std::string> out;
  json::object whole = fields_in(pod);
  for (const json::value& volume : array_in(whole.at("spec"), "volumes")) {
    std::string path = string_in(value_in(volume, "hostPath"), "path");
    if (!path.empty() && !is_on_every_machine({"", path})) out.insert(path);
  }
  return out;
}

std::string mounts_of_folders(const Object& pod) {
  const json::object workload = as_workload(fields_in(pod));
  std::string out;
  for (const json::value& container : all_containers(pod_spec_of(workload))) {
    for (const auto& [path, mounted] : volumes_by_path(workload, text_in(container, "name"))) {
      if (!value_in(mounted.volume, "hostPath").is_null()) out += path + "\n";
    }
  }
  return out;
}

// Returns the node that `down` has recorded for the workload; "": there is none.
std::string recorded_node(Session& session, const Place& place, const Workload& workload) {
  auto record = session.get(record_of_machines(place));
  return record ? line_at(fields_in(*record), "/data/" + workload.service) : "";
}

// Returns the nodes that have files of the workload: by its Pods, else by the record of `down`,
// else by other Pods of the project with the same path.
Result<std::set<std::string>> nodes_with_files(Session& session, const Place& place,
                                               const Workload& workload) {
  auto pods = pods_of(session, place, {});
  if (!pods) return pods.error();
  bool has_claim = std::ranges::count(sources_of(workload.object),
                                      std::string("PersistentVolumeClaim"), &ObjectName::first) > 0;
  std::set<std::string> own, others;
  for (const Object& pod : *pods) {
    std::string node(pod.field("spec.nodeName").value_or(""));
    std::set<std::string> paths = paths_of_pod(pod);
    bool shares = std::ranges::any_of(
        workload.paths, [&](const MachinePath& one) { return paths.contains(one.path); });
    bool is_own = pod.label(kServiceLabel) == workload.service;
    if (!node.empty() && (shares || (is_own && has_claim))) (is_own ? own : others).insert(node);
  }
  if (!own.empty()) return own;
  std::string node = recorded_node(session, place, workload);
  return node.empty() ? others : std::set{node};
}

}  // namespace

bool is_elsewhere(Session& session) {
  if (session.is_remote()) return true;
  auto config = read_config(session.layout());
  return config && config->node.empty() && connects_machines(*config);
}

std::map<std::string, std::set<std::string>> former_folders(Session& session, const Place& place) {
  std::map<std::string, std::set<std::string>> out;
  auto record = session.get(record_of_machines(place));
  const json::object data = record ? kubus::object_in(fields_in(*record), "data") : json::object();
  for (const auto& entry : data) {
    std::string service(entry.key());
    if (service.ends_with(kMountsSuffix)) continue;
    std::set<std::string>& paths = out[service];
    for (std::string_view rest = text_in(data, service + kMountsSuffix); !rest.empty();)
      paths.emplace(take_until(&rest, '\n'));
  }
  return out;
}

Status check_paths(Session& session, const Place& place, const Translation& translation) {
  std::string own = own_node(session);
  bool no_node = is_elsewhere(session);
  std::string refusals;
  for (const Workload& workload : translation.workloads) {
    if (workload.paths.empty()) continue;
    json::object before = present_fields(session, place, workload);
    auto nodes = nodes_with_files(session, place, workload);
    if (!nodes) return nodes.error();
    if (std::string named = named_node(workload); !named.empty()) *nodes = {named};
    bool elsewhere = no_node || nodes->size() > nodes->count(own);
    for (const MachinePath& one : workload.paths) {
      if (is_on_every_machine(one) || !mounted_path(before, one.path).is_null()) continue;
      // A service that has run with files on another machine must be able to return to them.
      if (elsewhere && one.relative &&
          (!one.advice.empty() || recorded_node(session, place, workload).empty())) {
        refusals += fmt::format("{}: {} is on this computer, and {} would run on another. {}.\n  ",
                                one.place, printable(one.path), workload.service,
                                one.advice.empty() ? kAdviceForFolders : printable(one.advice));
      } else if (elsewhere || workload.object.at("kind") == "DaemonSet") {
        fmt::print(stderr,
                   "{}: {} is a path of the machine that runs {}; if it is missing there, it "
                   "becomes an empty folder\n",
                   one.place, printable(one.path), workload.service);
      } else if (!exists(one.path)) {
        fmt::print(stderr, "{}: {} doesn't exist, so {} finds no files in it\n", one.place,
                   printable(one.path), workload.service);
      }
    }
  }
  if (refusals.empty()) return {};
  return Error(Code::kBadRequest, refusals +
                                      "An absolute path outside of the project names a folder of "
                                      "that machine; nothing was changed");
}

bool keep_machine(const Workload& workload, const Object& before, bool remote,
                  json::object* manifest) {
  if (workload.paths.empty()) return false;
  json::object old = fields_in(before), &pod = pod_spec_in(*manifest);
  for (json::value& volume : make_array(pod, "volumes")) {
    // The files of a laptop don't show whether the machine has a folder or a file.
    json::value* source = volume.as_object().if_contains("hostPath");
    if (source == nullptr || source->at("type") == "Directory") continue;
    json::value known = mounted_path(old, text_in(source, "path"));
    if (remote || (!known.is_null() && text_in(known, "type").empty()))
      source->at("type") = string_in(known, "type");
  }
  if (workload.object.at("kind") == "DaemonSet" || !named_node(workload).empty() ||
      std::ranges::all_of(workload.paths, is_on_every_machine))
    return false;
  if (!has_machine(workload, old)) return true;
  for (const json::value& volume : array_in(pod_spec_of(old), "volumes")) {
    if (volume.at("name") != kMachineVolume) continue;
    make_array(pod, "volumes").push_back(volume);
    return false;
  }
  if (!pod_spec_of(old).contains("affinity")) return true;
  for (const char* field : {"affinity", "tolerations"}) {
    if (pod_spec_of(old).contains(field)) pod[field] = pod_spec_of(old).at(field);
  }
  return false;
}

Status tie_to_machine(Session& session, const Place& place, const Workload& workload,
                      json::object* manifest) {
  json::object& pod = pod_spec_in(*manifest);
  std::string own = own_node(session);
  auto nodes = nodes_with_files(session, place, workload);
  if (!nodes) return nodes.error();
  const json::object& labels = kubus::object_in(pod, "nodeSelector");
  bool constrained = labels.size() > labels.count("kubernetes.io/arch");
  bool here =
      !own.empty() && (!constrained || std::ranges::any_of(workload.paths, &MachinePath::relative));
  bool was_stopped = value_at(present_fields(session, place, workload), "/spec/replicas") == 0;
  if (nodes->empty() && was_stopped && !has_one_node(session))
    return Error(Code::kBadRequest,
                 fmt::format("{}: nothing shows which machine has the files of the stopped service "
                             "{}; add `node.hostname == NAME` to its deploy.placement.constraints",
                             workload.paths[0].place, workload.service));
  if (here && nodes->empty()) *nodes = {own};
  if (nodes->empty()) {
    make_array(pod, "volumes")
        .push_back(
            {{"name", kMachineVolume},
             {"persistentVolumeClaim",
              {{"claimName", key_in(place, machine_claim(place)).name}, {"readOnly", true}}}});
    return {};
  }
  json::object term;
  make_array(term, "matchExpressions")
      .push_back({{"key", kHostLabel},
                  {"operator", "In"},
                  {"values", json::array(nodes->begin(), nodes->end())}});
  json::object& affinity = make_object(make_object(pod, "affinity"), "nodeAffinity");
  make_array(make_object(affinity, "requiredDuringSchedulingIgnoredDuringExecution"),
             "nodeSelectorTerms")
      .emplace_back(std::move(term));
  make_array(pod, "tolerations")
      .push_back({{"key", "node-role.kubernetes.io/control-plane"}, {"operator", "Exists"}});
  return {};
}

ObjectKey record_of_machines(const Place& place) {
  return {&schema::builtin_kind("", "configmaps"), place.ns, "machines-of-" + place.project};
}

Status record_machines(Session& session, const Place& place) {
  auto pods = pods_of(session, place, {});
  if (!pods) return pods.error();
  ObjectKey key = record_of_machines(place);
  auto record = session.get(key);
  json::object data = record ? kubus::object_in(fields_in(*record), "data") : json::object();
  for (const Object& pod : *pods) {
    std::string node(pod.field("spec.nodeName").value_or(""));
    if (node.empty() || paths_of_pod(pod).empty()) continue;
    std::string service(pod.label(kServiceLabel).value_or(pod.name()));
    data[service] = node;
    data[service + kMountsSuffix] = mounts_of_folders(pod);
  }
  if (data.empty() || has_one_node(session)) return {};
  json::object manifest{
      {"apiVersion", "v1"},
      {"kind", "ConfigMap"},
      {"metadata", {{"name", key.name}, {"labels", {{kProjectLabel, place.project}}}}},
      {"data", std::move(data)}};
  auto sent =
      apply_manifest(session, {"", key, manifest}, {.field_manager = kFieldManager, .force = true});
  return sent ? Status() : sent.error();
}

json::object machine_claim(const Place& place) {
  json::object out = claim_manifest("machine-of-" + place.project, "1Mi");
  make_object(make_object(out, "metadata"), "labels")[kProjectLabel] = place.project;
  return out;
}

}  // namespace kubus::cli::compose
