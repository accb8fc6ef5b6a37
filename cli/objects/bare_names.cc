#include "cli/objects/bare_names.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/command/session.h"
#include "services/history/inquiry/spans.h"

namespace kubus::cli {
namespace {

bool runs_containers(const ObjectKey& key) {
  return key.kind->group == "apps" || key.kind->group == "batch" ||
         key.kind->builtin_resource() == "pods";
}

Result<ObjectKey> only_namesake(std::vector<ObjectKey> keys) {
  if (std::ranges::any_of(keys, runs_containers)) std::erase_if(keys, std::not_fn(runs_containers));
  if (keys.size() == 1) return keys[0];
  std::string choices;
  for (const ObjectKey& key : keys)
    choices += fmt::format("{}{}/{}", choices.empty() ? "" : " or ", key.kind->singular, key.name);
  return Error(Code::kBadRequest,
               fmt::format("several objects are called \"{}\"; name {}", keys[0].name, choices));
}

}  // namespace

Result<std::vector<Selection>> selections_or_namesakes(const Invocation& call, Namesakes wanted) {
  auto selections = selections_of(call);
  // The search for a custom kind of that name has connected, if the cluster can be reached.
  Session* session = call.cluster_kinds != nullptr ? call.cluster_kinds->session.get() : nullptr;
  if (selections || session == nullptr || call.words.size() != 1 ||
      call.words[0].find_first_of("/,") != std::string::npos)
    return selections;
  if (call.options.flag("all-namespaces")) {
    return Error(Code::kBadRequest,
                 selections.error().message +
                     "\n  to look up a name, give its namespace with -n instead of -A");
  }
  const std::string &name = call.words[0], &ns = call.options.text("namespace");
  Notes printed_by_the_verb;
  auto at = call.options.has("at") ? resolve_point(*session, {"--at", call.options.text("at")}, {},
                                                   &printed_by_the_verb)
                                   : ReadPoint();
  auto keys = at ? objects_called(*session, name, ns, at->revision, {"configmaps"}) : at.error();
  if (!keys) return keys.error();
  if (keys->empty()) {
    return Error(
        Code::kBadRequest,
        fmt::format("{}\n  a lookup of that name in the namespace {} found nothing either; "
                    "try KIND/NAME",
                    selections.error().message, ns));
  }
  if (wanted == Namesakes::kOne && keys->size() > 1) {
    auto only = only_namesake(*keys);
    if (!only) return only.error();
    fmt::print(stderr, "note: several objects have this name; using {}/{}\n", only->kind->singular,
               name);
    keys->assign(1, *only);
  }
  std::vector<Selection> out;
  for (const ObjectKey& key : *keys) out.push_back({key.kind, key.ns, {key.name}});
  return out;
}

Result<ObjectKey> pod_or_workload_called(inquiry::Source& source, const std::string& name,
                                         const std::string& ns, Revision at) {
  ObjectKey pod{&schema::builtin_kind("", "pods"), ns, name};
  auto found = inquiry::read_objects(source, {pod.kind, ns, {name}}, "", "", at);
  if (found || found.error().code != Code::kNotFound) return pod;
  auto keys = objects_called(source, name, ns, at);
  if (!keys || std::ranges::none_of(*keys, runs_containers)) return pod;
  return only_namesake(*keys);
}

Result<std::vector<ObjectKey>> objects_called(inquiry::Source& source, const std::string& name,
                                              const std::string& ns, Revision at,
                                              const std::vector<const char*>& more_kinds) {
  std::vector<ObjectKey> out;
  std::vector<const char*> words{
      "deployments", "statefulsets", "daemonsets", "cronjobs", "jobs",     "pods",
      "ingresses",   "httproutes",   "grpcroutes", "services", "gateways", "persistentvolumeclaims",
      "nodes"};
  words.insert(words.end(), more_kinds.begin(), more_kinds.end());
  for (const char* word : words) {
    const schema::KindInfo* kind = schema::builtin_registry().by_user_word(word);
    auto found =
        inquiry::read_objects(source, {kind, kind->namespaced ? ns : "", {name}}, "", "", at);
    if (found) out.push_back(found->front().key());
    if (!found && found.error().code != Code::kNotFound && found.error().code != Code::kForbidden)
      return found.error();
  }
  return out;
}

}  // namespace kubus::cli
