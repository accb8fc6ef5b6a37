#include "agents/machine/commands/cluster/trial_objects.h"

#include <boost/json/serialize.hpp>
#include <cstdio>
#include <functional>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/backups/names.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::machine::commands {
namespace {

class TrialObjects {
 public:
  explicit TrialObjects(Session& session) : session_(session) {}

  Status adapt(const std::string& node) {
    auto remove_all = [&](const Object& object) { return remove(object); };
    // First, because they may refuse the other changes. Their servers are outside, or don't run
    // yet.
    for_each("kubus.io", "admissionsubscribers", remove_all);
    for (const char* resource :
         {"validatingwebhookconfigurations", "mutatingwebhookconfigurations"})
      for_each("admissionregistration.k8s.io", resource, remove_all);
    for_each("batch", "cronjobs",
             [&](const Object& cron) { return patch(cron.key(), R"({"spec":{"suspend":true}})"); });
    for_each("batch", "jobs", [&](const Object& job) {
      return owner_kind(job) == "CronJob" ? remove(job) : Status();
    });
    for_each("", "configmaps", [&](const Object& map) {
      return map.label(backups::kReportLabel) ? remove(map) : Status();
    });
    for_each("", "pods", [&](const Object& pod) { return restart(pod); });
    boost::json::object labels;
    for_each("", "nodes", [&](const Object& other) {
      if (other.name() == node) return Status();
      if (guests::is_guest(other)) return remove(other);
      const boost::json::value meta = codec::part_to_value(other.kind(), other.bytes(), "metadata");
      for (const auto& label : object_in(meta, "labels")) labels.insert(label);
      return remove(other);
    });
    for (const char* own : {"kubernetes.io/hostname", "kubernetes.io/arch", "kubernetes.io/os"})
      labels.erase(own);
    for_each("kubus.io", "nodecredentials", remove_all);
    if (!result_) return result_;
    boost::json::object change;
    make_object(change, "metadata")["labels"] = std::move(labels);
    return patch({&schema::builtin_kind("", "nodes"), "", node}, boost::json::serialize(change));
  }

 private:
  static std::string_view owner_kind(const Object& object) {
    const auto* owner = controller_reference(object);
    return owner == nullptr ? "" : text_of(owner->kind());
  }

  // Does nothing after a failure.
  void for_each(const char* group, const char* resource,
                const std::function<Status(const Object&)>& change) {
    auto all = result_ ? session_.list_all(schema::builtin_kind(group, resource), "", "", "")
                       : result_.error();
    if (!all) result_ = all.error();
    for (size_t i = 0; result_ && i < all->items.size(); ++i) result_ = change(all->items[i]);
  }

  // Controllers work meanwhile, and may have deleted the object or made another of its name.
  Status send(wire::RequestT request) {
    auto answer = session_.call(std::move(request));
    bool overtaken = !answer && (answer.error().code == Code::kNotFound ||
                                 answer.error().code == Code::kConflict);
    return answer || overtaken ? Status() : answer.error();
  }

  Status patch(const ObjectKey& key, std::string_view change) {
    return send(kit::merge_patch_request(key, change, {}));
  }

  Status remove(const Object& object) {
    kit::WriteOptions same;
    same.uid = object.uid();
    Status s = send(kit::delete_request(object.key(), 0, same));
    return s ? send(kit::merge_patch_request(object.key(), R"({"metadata":{"finalizers":null}})",
                                             same))
             : s;
  }

  // A Pod can't change its node, and shares a cgroup with any other of its uid. One without a
  // controller is created again from its spec.
  Status restart(const Object& pod) {
    std::string phase = pod.field("status.phase").value_or("");
    if (phase == "Succeeded" || phase == "Failed") return {};
    if (Status s = remove(pod); !s || !owner_kind(pod).empty() || pod.terminating()) return s;
    boost::json::object copy = codec::to_value(pod.kind(), pod.bytes()).as_object();
    copy.erase("status");
    for (const char* field : {"nodeName", "ephemeralContainers"})
      make_object(copy, "spec").erase(field);
    for (const char* field : {"uid", "resourceVersion", "creationTimestamp", "managedFields"})
      make_object(copy, "metadata").erase(field);
    auto request = kit::create_request(pod.kind(), pod.ns(), copy, {});
    // A quota or a policy that is newer than the Pod may refuse it.
    if (Status s = request ? send(*std::move(request)) : request.error(); !s)
      std::fprintf(stderr, "Warning: a Pod is missing in the trial: %s\n",
                   s.error().message.c_str());
    return {};
  }

  Session& session_;
  Status result_;
};

}  // namespace

Status adapt_objects_to_trial(Session& session, const std::string& node) {
  return TrialObjects(session).adapt(node);
}

}  // namespace kubus::machine::commands
