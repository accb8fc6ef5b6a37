// VolumeMove: its spec. write/moves.h has the rules of its status.
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/moves.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class VolumeMoveRules final : public KindBehaviour {
 public:
  void prepare_create(Context& ctx, json::object& object) const override {
    Object system = ctx.lookup.get(backups::system_namespace()).value_or(Object());
    object["status"] =
        json::object{{"phase", moves::kPending}, {"restore", moves::restore_of(system)}};
  }

  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    if (flag_in(object_in(before, "spec"), "handled")) make_object(after, "spec")["handled"] = true;
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    json::object spec = object_in(object, "spec");
    auto check = [&](const char* field, const json::value& name) {
      if (std::string why = check_name(text_of(name)); !why.empty())
        errors->invalid(field, name, why);
    };
    check("spec.claim", value_in(spec, "claim"));
    const json::array& nodes = array_in(spec, "to");
    if (has(spec, "failover")) {
      check("spec.failover.node", value_in(object_in(spec, "failover"), "node"));
      if (!nodes.empty() || has(spec, "convert"))
        errors->forbidden("spec.failover",
                          "its target is the standby; omit spec.to and spec.convert");
    } else if (has(spec, "convert")) {
      const json::object& convert = object_in(spec, "convert");
      check("spec.convert.storageClassName", value_in(convert, "storageClassName"));
      if (!text_in(convert, "node").empty()) check("spec.convert.node", value_in(convert, "node"));
      if (!nodes.empty())
        errors->forbidden("spec.to", "a conversion has its target in spec.convert.node");
    } else if (nodes.empty() || nodes.size() > moves::kMaxTargets) {
      return errors->required("spec.to", "must name 1 to 100 nodes");
    }
    for (const json::value& node : nodes) check("spec.to", node);
    if (before == nullptr) return;
    carry(object_in(*before, "spec"), spec, "handled");
    if (object_in(*before, "spec") != spec)
      errors->forbidden("spec", "the spec of a VolumeMove can't be changed; create another");
  }
};

}  // namespace

KUBUS_KIND("kubus.io", VolumeMove, VolumeMoveRules);

}  // namespace kubus::store::kinds
