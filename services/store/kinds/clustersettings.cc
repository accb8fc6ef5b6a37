// ClusterSettings: who writes them, and which values are valid. Each machine checks the rest.
#include <algorithm>
#include <map>
#include <set>

#include "bus/actors.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/range_list.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/settings/contradictions.h"
#include "services/common/kinds/settings/values.h"
#include "services/history/records/retention.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/own_addresses.h"

namespace kubus::store::kinds {
namespace {

class SettingsRules final : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override {
    return name == settings::key().name ? "" : "must be " + settings::key().name;
  }
  bool has_generation() const override { return true; }

  // It must start with the values that are in force.
  Status admit(Context& ctx, json::object& object) const override {
    if (!is_machine(ctx))
      return forbidden(ctx.kind, object, "only the machines of the control plane create it");
    // A member whose upgrade fails returns to programs that couldn't read this kind.
    for (const Object& node : ctx.lookup.all(schema::builtin_kind("", "nodes"))) {
      if (node.label(control_plane::kRole) && node.annotation("kubus.io/upgrade"))
        return forbidden(ctx.kind, object, "a machine of the control plane is being upgraded");
    }
    return {};
  }

  // check_escalation() refuses the users of the API who aren't administrators.
  Status admit_change(Context& ctx, const json::object&, json::object& after) const override {
    if (bus::find_actor(ctx.actor) != nullptr) return {};
    return forbidden(ctx.kind, after, "only administrators can change the settings");
  }

  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    // With an owner, the garbage collector would try to delete it without end.
    make_object(after, "metadata").erase("ownerReferences");
    const json::object& old = object_in(before, "spec");
    json::object& spec = make_object(after, "spec");
    // An order never falls, so that neither an undo nor its undo repeats it.
    if (number_in(spec, "streamDeleted") < number_in(old, "streamDeleted"))
      carry(old, spec, "streamDeleted");
    json::array undecided(spec.storage());
    for (const json::value& field : array_in(spec, "undecided")) {
      if (same(old, spec, field.as_string())) undecided.push_back(field);
    }
    spec.erase("undecided");
    if (!undecided.empty()) spec["undecided"] = std::move(undecided);
  }

  // The first entry is the writer's. It can leave out machines that are gone, but can't add or
  // change another entry.
  void prepare_status(Context& ctx, const json::object& before,
                      json::object& after) const override {
    if (!is_machine(ctx)) return carry(before, after, "status");
    json::array& machines = make_array(make_object(after, "status"), "machines");
    if (machines.empty()) return carry(before, after, "status");
    auto name_in = [](const json::value& one) { return string_in(one, "name"); };
    std::map<std::string, json::value> entries;
    entries.emplace(name_in(machines[0]), machines[0]);
    for (const json::value& one : array_in(object_in(before, "status"), "machines")) {
      if (std::ranges::count(machines, name_in(one), name_in) > 0)
        entries.emplace(name_in(one), one);
    }
    machines.clear();
    for (const auto& [name, entry] : entries) machines.push_back(entry);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    auto check = [&](const std::string& field, auto parse, std::string_view form) {
      if (std::string text = string_in(spec, field); !text.empty() && !parse(text))
        errors->invalid("spec." + field, json::value(text), form);
    };
    for (const char* field : {"loadBalancerRange", "allowSubscriptionAddresses"})
      check(field, ip::parse_range_list, "must be FIRST-LAST or a CIDR");
    check("loginGroupsTime", parse_duration, "must be a time such as 12h");
    for (const char* field : {"oidcIssuerURL", "serviceAccountJWKSURI"})
      check(
          field, [](const std::string& url) { return url.starts_with("https://"); },
          "must start with https://");
    std::set<std::string_view> destinations;
    for (const json::value& schedule : array_in(spec, "backupSchedules")) {
      if (!destinations.insert(text_in(schedule, "destination")).second)
        errors->duplicate("spec.backupSchedules", value_in(schedule, "destination"));
    }
    check_form(spec, "dnsHosts", settings::parse_dns_host, errors);
    check_form(spec, "dnsForwards", settings::parse_dns_forward, errors);
    check_form(spec, "serviceNodePortRange", settings::parse_port_range, errors);
    check_form(spec, "ingressAddress", settings::check_ingress_address, errors);
    check_form(spec, "ingressDefaultCertificate", settings::check_secret_reference, errors);
    if (settings::is_in_ranges(text_in(spec, "ingressAddress"), text_in(spec, "loadBalancerRange")))
      errors->invalid("spec.ingressAddress", spec.at("ingressAddress"),
                      "must not be in spec.loadBalancerRange");
    check_form(spec, "loginScopes", settings::check_scopes, errors);
    check_form(spec, "loginSecretName", settings::check_secret_name, errors);
    check_form(spec, "acmeEmail", settings::check_email, errors);
    check_form(spec, "acmeDomains", settings::check_domain, errors);
    check_form(spec, "acmeDirectory", settings::check_https_url, errors);
    if (std::string why =
            settings::check_acme(spec, [](std::string_view key) { return std::string(key); });
        !why.empty())
      errors->forbidden("spec", why);
    for (const auto& [kind, time] : object_in(spec, "keepKinds")) {
      auto kept = archive::parse_kind_kept(std::string(kind) + "=" + time.as_string().c_str(),
                                           schema::builtin_registry());
      if (!kept) errors->invalid("spec.keepKinds", json::value(kind), kept.error().message);
    }
    if (text_in(spec, "oidcCA").find("PRIVATE KEY") != std::string_view::npos)
      errors->forbidden("spec.oidcCA", "must have only certificates, and no key");
    // The values that machines had at their upgrade must not block other changes.
    if (before == nullptr || !errors->empty()) return;
    const json::object& old = object_in(*before, "spec");
    if (!same(old, spec, "apiNames"))
      check_form(spec, "apiNames", settings::check_api_name, errors);
    if (std::string why = contradiction_in(spec); !why.empty() && why != contradiction_in(old))
      errors->forbidden("spec", why);
  }

  // Nodes take the visitors' address from this object, and would take it away from its owner.
  Status approve(Context& ctx, const json::object* before,
                 const json::object& object) const override {
    std::string_view address = text_in(object_in(object, "spec"), "ingressAddress");
    if (address.empty() || !before ||
        address == text_in(object_in(*before, "spec"), "ingressAddress"))
      return {};
    auto owner = owner_of_address(ctx, address);
    if (!owner) return {};
    return forbidden(ctx.kind, object,
                     "spec.ingressAddress belongs to " + owner->name + "; choose an unused one");
  }

  void warn(const json::object* before, const json::object& object,
            std::vector<std::string>* warnings) const override {
    if (before == nullptr) return;
    auto lowered = settings::lowered_limits(object_in(*before, "spec"), object_in(object, "spec"),
                                            value_in(*before, "status"));
    if (!lowered.empty()) warnings->push_back(settings::loss_text(lowered));
    for (const json::value& schedule : array_in(object_in(object, "spec"), "backupSchedules")) {
      std::string name = string_in(schedule, "destination");
      auto has_it = [&](const json::value& machine) {
        return text_in(machine, "backupDestination") == name;
      };
      if (std::ranges::none_of(array_in(object_in(*before, "status"), "machines"), has_it))
        warnings->push_back("no machine has the destination " + name +
                            ", so its schedule saves nothing");
    }
  }

 private:
  static std::string contradiction_in(const json::object& spec) {
    for (const json::value& field : array_in(spec, "undecided")) {
      // Only each machine has the values that count.
      if (text_of(field).starts_with("oidc") || field == "authenticationConfig") return "";
    }
    return settings::check_single_sign_on(spec,
                                          [](std::string_view key) { return std::string(key); });
  }

  // The field is a text or a list of texts.
  static void check_form(const json::object& spec, const std::string& field, auto parse,
                         FieldErrors* errors) {
    json::array values = array_in(spec, field);
    if (!text_in(spec, field).empty()) values.push_back(spec.at(field));
    for (const json::value& value : values) {
      if (auto parsed = parse(text_of(value)); !parsed)
        errors->invalid("spec." + field, value, parsed.error().message);
    }
  }

  static bool is_machine(const Context& ctx) { return ctx.actor == "supervisor"; }
};

}  // namespace

KUBUS_KIND("kubus.io", ClusterSettings, SettingsRules);

}  // namespace kubus::store::kinds
