#include "services/history/verdict/watched.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/common/kinds/calls/judging.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/kept/gauges.h"
#include "services/history/references/references.h"
#include "services/history/releases/commands.h"
#include "services/history/undo/past.h"
#include "services/history/undo/request.h"

namespace kubus::verdict {
namespace {

namespace json = boost::json;
using diagnosis::Reason;
using references::Use;

constexpr std::string_view kRoleGroup = "rbac.authorization.k8s.io";
constexpr std::pair<const char*, const char*> kDependentKinds[] = {
    {"apps", "deployments"},
    {"apps", "statefulsets"},
    {"apps", "daemonsets"},
    {"apps", "replicasets"},
    {"batch", "cronjobs"},
    {"batch", "jobs"},
    {"", "replicationcontrollers"},
    {"", "pods"},
    {"", "services"},
    {"", "persistentvolumeclaims"},
    {"networking.k8s.io", "ingresses"},
    {"gateway.networking.k8s.io", "httproutes"},
    {"gateway.networking.k8s.io", "grpcroutes"},
};

bool is_kind(const ObjectKey& key, std::initializer_list<std::string_view> resources) {
  return std::ranges::count(resources, key.kind->builtin_resource()) > 0;
}

bool is_configuration(const ObjectKey& key) {
  return is_kind(key, {"configmaps", "secrets"});
}

// One object of the command.
struct CommandChange {
  ObjectKey key;
  kit::EventView event;
  std::vector<json::object> versions;  // before and after, as far as they exist

  bool is_creation() const { return event->type() == wire::EventType::Added; }
  bool changes(const std::string& field) const {
    if (event->type() != wire::EventType::Modified) return true;
    return std::ranges::any_of(strings_of(event->changed()), [&](const std::string& path) {
      return path == "…" || field_path::within(path, field) || field_path::within(field, path);
    });
  }
  bool changes_data(const std::vector<std::string>& keys) const {
    if (keys.empty()) return changes("data") || changes("binaryData");
    return std::ranges::any_of(keys, [&](const std::string& name) {
      return changes(field_path::member("data", name)) ||
             changes(field_path::member("binaryData", name));
    });
  }
};

const json::object& pod_labels(const ObjectKey& key, const json::object& object) {
  const json::object &spec = object_in(object, "spec"),
                     &job = object_in(object_in(spec, "jobTemplate"), "spec");
  const json::object& pod =
      is_kind(key, {"pods"}) ? object : object_in(job.empty() ? spec : job, "template");
  return object_in(object_in(pod, "metadata"), "labels");
}

bool runs_pods(const ObjectKey& key, const json::object& object) {
  return references::pod_spec_of(*key.kind, object).contains("containers");
}

bool selector_matches(const json::value& selector, const json::object& labels) {
  auto parsed = selectors::LabelSelector::from_value(selector);
  return parsed && parsed->matches([&](std::string_view name) -> std::optional<std::string_view> {
    if (!labels.contains(name)) return std::nullopt;
    return text_in(labels, name);
  });
}

bool service_selects(const json::object& service, const json::object& labels) {
  const json::object& selector = object_in(object_in(service, "spec"), "selector");
  return !selector.empty() && selector_matches(json::object{{"matchLabels", selector}}, labels);
}

// Returns the arguments and variables of the containers, between spaces or quotes.
std::string settings_in(const json::object& pod_spec) {
  std::string text = " ";
  for (const char* list : {"initContainers", "containers"}) {
    for (const json::value& container : array_in(pod_spec, list)) {
      text += json::serialize(array_in(container, "command"));
      text += json::serialize(array_in(container, "args"));
      for (const json::value& variable : array_in(container, "env"))
        text.append(text_in(variable, "value")).push_back(' ');
    }
  }
  return text;
}

// `text` must begin and end with a separator.
bool has_host_name(const std::string& text, std::string_view name) {
  auto in_name = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) || c == '-'; };
  for (size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    if (!in_name(text[at - 1]) && text[at - 1] != '.' && !in_name(text[at + name.size()]))
      return true;
  }
  return false;
}

bool binds_account(const json::object& binding, const ObjectKey& workload,
                   const json::object& pod_spec) {
  std::string_view account = text_in(pod_spec, "serviceAccountName");
  return std::ranges::any_of(array_in(binding, "subjects"), [&](const json::value& subject) {
    std::string_view ns = text_in(subject, "namespace");
    return text_in(subject, "kind") == "ServiceAccount" &&
           text_in(subject, "name") == (account.empty() ? "default" : account) &&
           (ns.empty() ? text_in(object_in(binding, "metadata"), "namespace") : ns) == workload.ns;
  });
}

// Returns no objects if the reader may not list them.
Result<std::vector<Object>> readable_objects(inquiry::Source& source, const schema::KindInfo& kind,
                                             const std::string& ns, Revision at,
                                             std::set<std::string>* unlisted = nullptr) {
  auto objects = inquiry::read_objects(source, {&kind, ns, {}}, "", "", at);
  if (!objects && objects.error().code == Code::kExpired)
    objects = inquiry::read_objects(source, {&kind, ns, {}}, "", "", Revision());
  if (objects || objects.error().code != Code::kForbidden) return objects;
  if (unlisted != nullptr && can_restart(kind)) unlisted->insert(kind.resource);
  return std::vector<Object>();
}

class WatchFinder {
 public:
  WatchFinder(inquiry::Source& source, const inquiry::Events& command, kept::Gauges* gauges)
      : source_(source), gauges_(gauges), command_(command), after_(command.back().revision()) {}

  Result<WatchList> run(std::set<std::string>* unlisted) && {
    if (Status s = read_changes(); !s) return s.error();
    if (Status s = read_candidates(unlisted); !s) return s.error();
    for (const CommandChange& change : changes_) {
      watch_changed(change);
      for (const auto& [key, object] : candidates_) watch_affected(change, key, object);
    }
    watch_references();
    if (Status s = watch_callers(); !s) return s.error();
    return std::move(out_);
  }

 private:
  Status read_changes() {
    for (const kit::EventView& event : command_) {
      CommandChange change{key_of_change(event), event, {}};
      for (Revision at : {Revision(event.revision().value() - 1), event.revision()}) {
        if (is_configuration(change.key)) break;
        auto value = undo::past_value(source_, change.key, at);
        if (!value && value.error().code == Code::kExpired) continue;
        if (!value) return value.error();
        if (value->is_object()) change.versions.push_back(std::move(value->get_object()));
      }
      if (is_kind(change.key, {"roles", "clusterroles"})) {
        if (Status s = replace_by_bindings(&change); !s) return s;
      }
      changes_.push_back(std::move(change));
    }
    return {};
  }

  // A role affects the accounts of its bindings.
  Status replace_by_bindings(CommandChange* role) {
    role->versions.clear();
    for (const char* resource : {"rolebindings", "clusterrolebindings"}) {
      const schema::KindInfo& kind = schema::builtin_kind(kRoleGroup, resource);
      if (role->is_creation() || (!kind.namespaced && !role->key.ns.empty())) continue;
      auto bindings = readable_objects(source_, kind, role->key.ns, after_);
      if (!bindings) return bindings.error();
      for (const Object& binding : *bindings) {
        json::value value = codec::to_value(kind, binding.bytes());
        const json::object& ref = object_in(value, "roleRef");
        if (text_in(ref, "kind") == role->key.kind->kind && text_in(ref, "name") == role->key.name)
          role->versions.push_back(std::move(value.get_object()));
      }
    }
    return {};
  }

  Status read_candidates(std::set<std::string>* unlisted) {
    std::set<std::string> namespaces;
    for (const CommandChange& change : changes_)
      namespaces.insert(is_kind(change.key, {"namespaces"}) ? change.key.name : change.key.ns);
    for (const std::string& ns : namespaces) {
      auto found = dependent_objects(source_, ns, after_, unlisted);
      if (!found) return found.error();
      candidates_.merge(*found);
    }
    return {};
  }

  Watched& watch(const ObjectKey& key, const json::object& object,
                 std::initializer_list<Reason> reasons = {}) {
    Watched& watched = out_[key];
    watched.revision = undo::revision_in(object);
    watched.any_reason |= reasons.size() == 0;
    watched.reasons.insert(reasons);
    watched.ignores_calls = text_in(object_in(object_in(object, "metadata"), "annotations"),
                                    calls::kChecksAnnotation) == "off";
    return watched;
  }

  void watch_changed(const CommandChange& change) {
    const ObjectKey& key = change.key;
    if (undo::deletes(change.event)) {
      if (requests::is_route(key.kind->builtin_resource()) && !change.versions.empty())
        watch(key, change.versions.front());
    } else if (is_kind(key, {"secrets"})) {
      out_[key] = {.revision = change.event.revision(), .reasons = {Reason::kCertificateExpired}};
    } else if (!change.versions.empty() &&
               (candidates_.contains(key) || diagnosis::is_custom(*key.kind) ||
                runs_pods(key, change.versions.back()) ||
                is_kind(key, {"nodes", "horizontalpodautoscalers", "services", "ingresses",
                              "clustersettings", "backendtlspolicies"}))) {
      Watched& watched = watch(key, change.versions.back());
      watched.changed = true;
      watched.gets_new_pods |= change.changes("spec.template");
    }
  }

  void watch_affected(const CommandChange& change, const ObjectKey& key,
                      const json::object& object) {
    const ObjectKey& changed = change.key;
    bool near = changed.ns == key.ns;
    auto any_version = [&](const auto& test) { return std::ranges::any_of(change.versions, test); };
    if (is_kind(key, {"services"})) {
      auto is_backend = [&](const json::object& v) {
        return runs_pods(changed, v) && service_selects(object, pod_labels(changed, v));
      };
      if (!near || !any_version(is_backend)) return;
      watch(key, object);
      // A new workload can also join a Service that has callers.
      auto creates_service = [&](const CommandChange& one) {
        return one.key == key && one.is_creation();
      };
      if (!change.is_creation() || std::ranges::none_of(changes_, creates_service))
        services_.insert(key);
    }
    if (!runs_pods(key, object)) return;
    const json::object& labels = pod_labels(key, object);
    if (is_admission_kind(*changed.kind) ||
        (is_kind(changed, {"namespaces"}) && changed.name == key.ns)) {
      watch(key, object, {Reason::kPodsRefused});
    } else if (is_kind(changed, {"nodes"})) {
      watch(key, object, {Reason::kUnschedulable});
    } else if (near && is_kind(changed, {"pods", "replicasets"}) && can_restart(*key.kind)) {
      // Their workload replaces them, and the Problem of a successor is the workload's.
      auto belongs = [&](const json::object& v) {
        return selector_matches(value_in(object_in(object, "spec"), "selector"),
                                pod_labels(changed, v));
      };
      if (any_version(belongs)) watch(key, object);
    } else if (near && is_kind(changed, {"resourcequotas"})) {
      watch(key, object, {Reason::kQuotaExceeded, Reason::kPodsRefused});
    } else if (near && is_kind(changed, {"limitranges"})) {
      watch(key, object,
            {Reason::kPodsRefused, Reason::kQuotaExceeded, Reason::kOutOfMemory,
             Reason::kUnschedulable});
    } else if (near && is_kind(changed, {"networkpolicies"})) {
      auto selects = [&](const json::object& v) {
        return selector_matches(object_in(object_in(v, "spec"), "podSelector"), labels);
      };
      if (!any_version(selects)) return;
      watch(key, object);
      add_services_of(key, object);
    } else if (near && is_kind(changed, {"horizontalpodautoscalers"})) {
      auto scales = [&](const json::object& v) {
        const json::object& target = object_in(object_in(v, "spec"), "scaleTargetRef");
        return text_in(target, "kind") == key.kind->kind && text_in(target, "name") == key.name;
      };
      if (any_version(scales)) watch(key, object);
    } else if (changed.kind->group == kRoleGroup) {
      const json::object& pod = references::pod_spec_of(*key.kind, object);
      if (any_version([&](const json::object& v) { return binds_account(v, key, pod); }))
        watch(key, object);
    }
  }

  void add_services_of(const ObjectKey& workload, const json::object& object) {
    for (const auto& [key, service] : candidates_) {
      if (is_kind(key, {"services"}) && key.ns == workload.ns &&
          service_selects(service, pod_labels(workload, object)))
        services_.insert(key);
    }
  }

  void watch_references() {
    std::map<ObjectKey, const CommandChange*> changed;
    for (const CommandChange& change : changes_) changed[change.key] = &change;
    for (const auto& [key, object] : candidates_) {
      auto all = references::references_of(*key.kind, object);
      // The revert brings back the former template, and what that reads.
      if (auto own = changed.find(key); own != changed.end() && own->second->versions.size() > 1) {
        auto former = references::references_of(*key.kind, own->second->versions.front());
        all.insert(all.end(), former.begin(), former.end());
      }
      for (const references::Reference& reference : all) {
        auto found = changed.find(reference.target);
        if (found == changed.end()) continue;
        const CommandChange& change = *found->second;
        if (is_configuration(change.key) && !change.changes_data(reference.keys)) continue;
        Watched& watched = watch(key, object);
        watched.named.insert(change.key);
        // Containers wait for configuration that they require.
        bool read_at_start = reference.use == Use::kEnvironment || reference.use == Use::kFiles;
        if (!read_at_start || (change.is_creation() && !reference.optional)) continue;
        watched.configuration.insert(change.key);
        add_services_of(key, object);
      }
    }
  }

  // No field says which Services a program calls, but most programs get their names as a setting.
  Status watch_callers() {
    for (const CommandChange& change : changes_) {
      if (is_kind(change.key, {"services"}) && !change.is_creation()) services_.insert(change.key);
    }
    auto settings = read_settings();
    if (!settings) return settings.error();
    const std::set<ObjectKey> affected = services_;
    // A caller that fails can make its own callers fail first.
    for (size_t known = 0; std::exchange(known, services_.size()) != services_.size();) {
      for (const auto& [key, text] : *settings) {
        auto calls = [&ns = key.ns, &in = text](const ObjectKey& service) {
          return service.ns == ns && has_host_name(in, service.name);
        };
        if (std::ranges::none_of(services_, calls)) continue;
        const json::object& object = candidates_.at(key);
        watch(key, object,
              {Reason::kCrashing, Reason::kProbeFailing, Reason::kInitWaiting, Reason::kJobFailed});
        for (const ObjectKey& service : affected) {
          if (calls(service)) out_.at(key).backends.insert(service.name);
        }
        add_services_of(key, object);
      }
    }
    return {};
  }

  // Returns the Services that each workload has called, by calls::Place::workload.
  std::map<std::string, std::set<std::string>> called_services(const std::string& ns) {
    std::map<std::string, std::set<std::string>> out;
    if (gauges_ == nullptr) return out;
    const int64_t since = command_.front()->time() / std::nano::den - kBaselineSeconds;
    auto measured =
        gauges_->calls(ns, {.until_ns = source_.now_ns(), .step_seconds = 60}, since / 60 * 60);
    if (!measured) return out;
    for (const calls::Figures& step : measured->figures) {
      for (const auto& [place, tally] : step.rows) {
        if (place.peer.type == calls::PeerType::kService)
          out[place.workload].insert(place.peer.name);
      }
    }
    return out;
  }

  // Returns the arguments, variables, ConfigMaps and called Services of the workloads near
  // `services_`, as text.
  Result<std::map<ObjectKey, std::string>> read_settings() {
    std::map<ObjectKey, std::string> out, maps;
    std::set<std::string> namespaces;
    for (const ObjectKey& service : services_) namespaces.insert(service.ns);
    std::map<std::string, std::map<std::string, std::set<std::string>>> called;  // by namespace
    for (const std::string& ns : namespaces) {
      called[ns] = called_services(ns);
      auto objects = readable_objects(source_, schema::builtin_kind("", "configmaps"), ns, after_);
      if (!objects) return objects.error();
      for (const Object& map : *objects) {
        json::value whole = codec::to_value(map.kind(), map.bytes());
        for (const auto& entry : object_in(whole, "data"))
          maps[map.key()].append(entry.value().as_string()).push_back(' ');
      }
    }
    for (const auto& [key, object] : candidates_) {
      if (!namespaces.contains(key.ns) || !runs_pods(key, object)) continue;
      std::string& text = out[key] = settings_in(references::pod_spec_of(*key.kind, object));
      for (const references::Reference& read : references::references_of(*key.kind, object))
        text += maps[read.target];
      for (const std::string& name : called[key.ns][key.kind->singular + "/" + key.name])
        text += name + " ";
    }
    return out;
  }

  inquiry::Source& source_;
  kept::Gauges* gauges_;  // may be null
  const inquiry::Events& command_;
  Revision after_;
  std::vector<CommandChange> changes_;
  std::map<ObjectKey, json::object> candidates_;
  std::set<ObjectKey> services_;  // whose callers may notice the command
  WatchList out_;
};

// Searches one namespace.
class DataFinder {
 public:
  DataFinder(inquiry::Source& source, const CommandObjects& command, ApplicationData* out)
      : source_(source), command_(command), out_(*out) {}

  Status run(const std::string& ns) {
    auto present = dependent_objects(source_, ns, Revision());
    if (!present) return present.error();
    objects_.insert(present->begin(), present->end());
    for (const auto& [key, object] : command_.changed) {
      if (key.ns != ns) continue;
      objects_.emplace(key, object);
      applications_.insert(application_of(object));
    }
    for (const auto& [key, object] : objects_) note_if_changed(key, object);
    applications_.erase("");
    const size_t known = out_.claims.size();
    for (const auto& [key, object] : objects_) {
      if (!runs_pods(key, object)) continue;
      const bool is_member = applications_.contains(application_of(object));
      if (changed_.contains(key) || is_member || is_backend(key, object)) add_claims(key, object);
      const auto policy = text_in(references::pod_spec_of(*key.kind, object), "restartPolicy");
      if (is_member && policy != "Always" && !undo::has_finished(*key.kind, object))
        changed_.insert(key);
    }
    out_.workloads.insert(out_.workloads.end(), changed_.begin(), changed_.end());
    if (out_.claims.size() > known || changed_.empty()) return {};
    for (const auto& [key, object] : objects_) {
      if (command_.unchanged.contains(key) && !is_foreign(object)) add_claims(key, object);
    }
    return {};
  }

 private:
  static std::string application_of(const json::object& object) {
    return releases::application_in(object_in(object, "metadata")).name;
  }
  bool is_foreign(const json::object& object) const {
    const std::string name = application_of(object);
    return !name.empty() && !applications_.empty() && !applications_.contains(name);
  }

  void note_if_changed(const ObjectKey& key, const json::object& object) {
    if (!runs_pods(key, object)) return;
    std::set<ObjectKey> read;
    for (const references::Reference& one : references::references_of(*key.kind, object)) {
      if (is_configuration(one.target)) read.insert({one.target.kind, key.ns, one.target.name});
    }
    auto is_changed = [&](const ObjectKey& one) { return command_.changed.contains(one); };
    if (!is_changed(key) && std::ranges::none_of(read, is_changed)) return;
    changed_.insert(key);
    applications_.insert(application_of(object));
    settings_ += settings_in(references::pod_spec_of(*key.kind, object));
    for (const ObjectKey& one : read) {
      if (is_changed(one)) add_settings(one, command_.changed.at(one));
      if (const auto value = inquiry::current_value(source_, one)) add_settings(one, *value);
    }
  }

  void add_settings(const ObjectKey& key, JsonFields object) {
    settings_ += json::serialize(object_in(object, "stringData"));
    const json::object& data = object_in(object, "data");
    for (const auto& entry : data) {
      std::string text = string_in(data, entry.key());
      if (const auto bytes = codec::from_base64(text); bytes && key.kind->confidential)
        text.assign(bytes->begin(), bytes->end());
      settings_ += text + " ";
    }
  }

  bool is_backend(const ObjectKey& key, const json::object& object) const {
    return !is_foreign(object) && std::ranges::any_of(objects_, [&](const auto& entry) {
      return is_kind(entry.first, {"services"}) && has_host_name(settings_, entry.first.name) &&
             service_selects(entry.second, pod_labels(key, object));
    });
  }

  void add_claims(const ObjectKey& key, const json::object& object) {
    const schema::KindInfo& kind = schema::builtin_kind("", "persistentvolumeclaims");
    for (const json::value& one : array_in(references::pod_spec_of(*key.kind, object), "volumes")) {
      const json::object& used = object_in(one, "persistentVolumeClaim");
      if (!used.empty() && !flag_in(used, "readOnly"))
        out_.claims.insert({&kind, key.ns, string_in(used, "claimName")});
    }
    for (const json::value& one : array_in(object_in(object, "spec"), "volumeClaimTemplates")) {
      const std::string stem = string_in(object_in(one, "metadata"), "name") + "-" + key.name + "-";
      for (const auto& [claim, fields] : objects_) {
        if (*claim.kind == kind && claim.name.starts_with(stem) &&
            parse_integer<uint32_t>(claim.name.substr(stem.size())))
          out_.claims.insert(claim);
      }
    }
  }

  inquiry::Source& source_;
  const CommandObjects& command_;
  ApplicationData& out_;
  std::multimap<ObjectKey, json::object> objects_;  // before and after the command
  std::set<std::string> applications_;
  std::set<ObjectKey> changed_;  // workloads
  std::string settings_;         // of those
};

}  // namespace

Result<ApplicationData> find_application_data(inquiry::Source& source,
                                              const CommandObjects& command) {
  ApplicationData out;
  std::set<std::string> searched{""};
  for (const auto& entry : command.changed) {
    if (!searched.insert(entry.first.ns).second) continue;
    if (Status s = DataFinder(source, command, &out).run(entry.first.ns); !s) return s.error();
  }
  return out;
}

Result<WatchList> find_watched(inquiry::Source& source, const inquiry::Events& command,
                               std::set<std::string>* unlisted, kept::Gauges* gauges) {
  return WatchFinder(source, command, gauges).run(unlisted);
}

Result<std::map<ObjectKey, json::object>> dependent_objects(inquiry::Source& source,
                                                            const std::string& ns, Revision at,
                                                            std::set<std::string>* unlisted) {
  std::map<ObjectKey, json::object> out;
  for (auto [group, resource] : kDependentKinds) {
    const schema::KindInfo* kind = source.kinds().by_resource(group, resource);
    if (kind == nullptr || (ns.empty() && kind->builtin_resource() == "pods")) continue;
    auto objects = readable_objects(source, *kind, ns, at, unlisted);
    if (!objects) return objects.error();
    for (const Object& object : *objects) {
      if (!object.terminating() && diagnosis::controller_uid(object).empty())
        out.emplace(object.key(), codec::to_value(object.kind(), object.bytes()).as_object());
    }
  }
  return out;
}

Result<std::set<ObjectKey>> find_entrances(inquiry::Source& source, const std::string& ns,
                                           const inquiry::Events& command,
                                           const WatchList& watched) {
  auto objects = dependent_objects(source, ns, Revision());
  if (!objects) return objects.error();
  std::set<ObjectKey> out;
  auto is_affected = [&](const ObjectKey& key) {
    return out.contains(key) || (watched.contains(key) && watched.at(key).has_requests());
  };
  for (const auto& [key, service] : *objects) {
    if (!is_kind(key, {"services"})) continue;
    for (const auto& [backend, object] : *objects) {
      if (runs_pods(backend, object) && service_selects(service, pod_labels(backend, object)) &&
          number_in(object_in(object, "spec"), "replicas", 1) > 0 &&
          (is_affected(key) || is_affected(backend)))
        out.insert(key);
    }
  }
  std::set<ObjectKey> routes, backends;  // the affected Services without a route
  for (const auto& [key, service] : *objects) {
    if (is_kind(key, {"services"}) && is_affected(key)) backends.insert(key);
  }
  for (const auto& [key, route] : *objects) {
    if (!requests::is_route(key.kind->builtin_resource())) continue;
    routes.insert(key);
    for (const references::Reference& reference : references::references_of(*key.kind, route)) {
      backends.erase(reference.target);
      if (is_affected(key) || is_affected(reference.target)) out.insert(key);
    }
  }
  auto may_harm_callers = [](const kit::EventView& change) {
    return is_kind(key_of_change(change), {"jobs", "networkpolicies"}) || undo::deletes(change);
  };
  if (!backends.empty() || std::ranges::any_of(entire_command(source, command), may_harm_callers))
    out.merge(routes);
  return out;
}

inquiry::Events entire_command(inquiry::Source& source, const inquiry::Events& change) {
  inquiry::Events out = change;
  auto rest = undo::changes_with(source, change.front()->revision(), undo::UndoScope::kNearby);
  if (rest) out.insert(out.end(), rest->begin(), rest->end());
  std::erase_if(out, [](const kit::EventView& e) { return e.kind() == nullptr; });
  std::ranges::sort(out, {}, &kit::EventView::revision);
  return out;
}

ObjectKey key_of_change(const kit::EventView& event) {
  return {event.kind(), string_of(event->namespace_()), string_of(event->name())};
}

bool is_admission_kind(const schema::KindInfo& kind) {
  return kind.builtin_resource() == "admissionsubscribers" ||
         (!kind.custom && kind.group == "admissionregistration.k8s.io");
}

json::object restart_patch(int64_t now_ns) {
  json::object patch;
  json::object& metadata =
      make_object(make_object(make_object(patch, "spec"), "template"), "metadata");
  // With whole seconds, a quick revert would repeat the time of the first restart.
  make_object(metadata, "annotations")["kubectl.kubernetes.io/restartedAt"] =
      codec::format_micro_time(now_ns / 1000);
  return patch;
}

}  // namespace kubus::verdict
