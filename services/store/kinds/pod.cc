// Pod: what admission fills in, and the rules for new and existing ones.
#include "services/common/kinds/admission/pod_resources.h"
#include "services/store/kinds/limit_ranges.h"
#include "services/store/kinds/own_addresses.h"
#include "services/store/kinds/pod_admission.h"
#include "services/store/kinds/pod_rules.h"
#include "services/store/kinds/pod_security.h"
#include "services/store/kinds/pod_template.h"
#include "services/store/kinds/pod_update.h"
#include "services/store/kinds/pod_warnings.h"
#include "services/store/kinds/runtimeclass.h"

namespace kubus::store::kinds {
namespace {

// The scheduler leaves a gated Pod alone, so this condition is the server's to set.
void note_gates(json::object& pod) {
  if (array_in(object_in(pod, "spec"), "schedulingGates").empty()) return;
  make_object(pod, "status")["conditions"] =
      json::array{json::object{{"type", "PodScheduled"},
                               {"status", "False"},
                               {"reason", "SchedulingGated"},
                               {"message", "the Pod has scheduling gates"}}};
}

// Only for new Pods: earlier releases stored Pods and templates that break these rules.
void check_own_users(const Checked& spec) {
  constexpr const char* kWhy = "cannot be combined with hostUsers: false";
  if (spec.flag("hostUsers", true)) return;
  if (spec.flag("hostNetwork")) spec.forbidden("hostNetwork", kWhy);
  for (const char* list : {"initContainers", "containers"}) {
    spec.each(list, [&](const Checked& container, size_t) {
      if (container.size("volumeDevices") > 0) container.forbidden("volumeDevices", kWhy);
    });
  }
}

void check_new_pod(const json::object& spec, FieldErrors* errors) {
  check_own_users(Checked(spec, "spec", errors));
  if (!array_in(spec, "ephemeralContainers").empty())
    errors->forbidden("spec.ephemeralContainers", "cannot be set for a new Pod");
  if (!text_in(spec, "nodeName").empty() && !array_in(spec, "schedulingGates").empty())
    errors->forbidden("spec.nodeName", "cannot be set while the Pod has scheduling gates");
}

class Pod : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void prepare_create(Context&, json::object& object) const override {
    object["status"] = json::object{{"phase", "Pending"}};
    note_gates(object);
  }

  // Admission gave these to the new Pod, so manifests lack them.
  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    json::object& spec = make_object(after, "spec");
    for (const char* key : {"priority", "preemptionPolicy"}) {
      if (!kinds::has(spec, key)) carry(object_in(before, "spec"), spec, key);
    }
  }

  void default_before(json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    default_pod_spec(spec);
    default_pod(spec);
  }

  Status admit(Context& ctx, json::object& object) const override {
    if (Status s = admit_priority(ctx, object); !s) return s;
    if (Status s = inject_service_account(ctx, object); !s) return s;
    add_default_tolerations(object, ctx.pod_eviction_seconds);
    if (Status s = admit_runtime_class(ctx, object); !s) return s;
    apply_limit_defaults(ctx, object);
    // Until the Pod has its uid, reviewers can still add containers.
    if (kinds::has(object_in(object, "metadata"), "uid"))
      default_new_pod_resources(make_object(object, "spec"));
    make_object(object, "status")["qosClass"] = qos_class(object_in(object, "spec"));
    return {};
  }

  Status admit_change(Context& ctx, const json::object&, json::object& after) const override {
    add_default_tolerations(after, ctx.pod_eviction_seconds);
    return {};
  }

  Status approve(Context& ctx, const json::object* before,
                 const json::object& object) const override {
    if (Status s = enforce_pod_security(ctx, before, object); !s || before != nullptr) return s;
    if (Status s = check_visitors_ports(ctx, object); !s) return s;
    if (Status s = check_port_owners(ctx, object); !s) return s;
    return check_pod_limits(ctx, object);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    const json::object& meta = object_in(object, "metadata");
    bool changed = before == nullptr || !same(*before, object, "spec");
    if (changed) check_pod_spec(spec, "spec", text_in(meta, "name"), errors);
    check_pod_annotations(meta, Checked(spec, "spec", errors), "metadata.annotations");
    if (before == nullptr) return check_new_pod(spec, errors);
    check_fixed_annotations(*before, object, errors);
    if (!changed) return;
    // An earlier release may have stored the Pod without some defaults.
    json::object old = object_in(*before, "spec");
    default_pod_spec(old);
    default_pod(old);
    check_pod_changes(old, spec, errors);
  }

  void warn(const json::object* before, const json::object& object,
            std::vector<std::string>* warnings) const override {
    // Nobody reads warnings about updates of single Pods, which are many.
    if (before == nullptr) warn_about_pod(object, warnings);
  }

  void restate(Cause* cause) const override { restate_pod_cause(cause); }
};

class EphemeralContainers final : public Pod {
 public:
  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    std::string_view name = text_in(object_in(object, "metadata"), "name");
    check_pod_spec(object_in(object, "spec"), "spec", name, errors);
    if (before != nullptr) check_ephemeral_kept(*before, object, errors);
  }
};

class Resize final : public Pod {
 public:
  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    std::string_view name = text_in(object_in(object, "metadata"), "name");
    check_pod_spec(object_in(object, "spec"), "spec", name, errors);
    if (before != nullptr) check_resize(*before, object, errors);
  }
};

}  // namespace

const KindBehaviour& ephemeral_containers_behaviour() {
  static const EphemeralContainers kOne;
  return kOne;
}

const KindBehaviour& resize_behaviour() {
  static const Resize kOne;
  return kOne;
}

KUBUS_KIND("", Pod, Pod);

}  // namespace kubus::store::kinds
