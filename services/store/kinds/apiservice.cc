// APIService: its name follows from its API. One without a Service is always available.
#include <fmt/format.h>

#include "schemas/lib/codec/scalars.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class ApiService final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }

  // The core group's is "v1.". validate() checks the parts.
  std::string check_name(std::string_view) const override { return ""; }

  void prepare_create(Context& ctx, json::object& object) const override {
    KindBehaviour::prepare_create(ctx, object);
    if (has(object_in(object, "spec"), "service")) return;
    make_object(object, "status")["conditions"] =
        json::array{json::object{{"type", "Available"},
                                 {"status", "True"},
                                 {"lastTransitionTime", codec::format_time(ctx.now_unix_seconds)},
                                 {"reason", "Local"},
                                 {"message", "Local APIServices are always available"}}};
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    constexpr int64_t kMaxGroupPriority = 20000, kMaxVersionPriority = 1000;
    const Checked c(object, "", errors);
    const Checked metadata = c.at("metadata"), spec = c.at("spec");
    std::string name = fmt::format("{}.{}", spec.text("version"), spec.text("group"));
    if (metadata.text("name") != name)
      metadata.invalid("name",
                       fmt::format("must be `spec.version+\".\"+spec.group`: \"{}\"", name));
    if (!spec.text("group").empty()) {
      spec.match("group", validation::check_dns1123_subdomain);
    } else if (spec.text("version") != "v1") {
      spec.required("group", "only v1 may have an empty group");
    }
    spec.match("version", validation::check_dns1035_label);
    check_range(spec, "groupPriorityMinimum", kMaxGroupPriority);
    check_range(spec, "versionPriority", kMaxVersionPriority);
    check_server(spec);
    if (spec.has("service") && is_built_in(spec.text("group"), spec.text("version")))
      spec.forbidden("service", "this API is built in, and no other server can serve it");
  }

  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    const Checked status(object_in(after, "status"), "status", errors);
    status.each("conditions", [](const Checked& c, size_t) {
      c.one_of("status", {"True", "False", "Unknown"});
    });
  }

 private:
  // Components read these kinds from the store, so they would not see another server's objects.
  static bool is_built_in(std::string_view group, std::string_view version) {
    return group != "metrics.k8s.io" &&
           std::ranges::any_of(schema::builtin_registry().kinds(), [&](const KindInfo* kind) {
             return kind->served() && kind->group == group && kind->version == version;
           });
  }

  static void check_range(const Checked& c, std::string_view key, int64_t max) {
    if (int64_t n = c.number(key); n < 1 || n > max)
      c.errors()->invalid(c.path(key), n, fmt::format("must be between 1 and {}", max));
  }

  static void check_server(const Checked& spec) {
    constexpr int64_t kMaxPort = 65535;
    bool insecure = spec.flag("insecureSkipTLSVerify"), has_ca = !spec.text("caBundle").empty();
    if (!spec.has("service")) {
      if (has_ca)
        spec.errors()->invalid(spec.path("caBundle"), "", "local APIServices may not have one");
      if (insecure) spec.invalid("insecureSkipTLSVerify", "may not be true for local APIServices");
      return;
    }
    const Checked service = spec.at("service");
    for (const char* key : {"namespace", "name"}) {
      if (service.text(key).empty()) service.required(key);
    }
    check_range(service, "port", kMaxPort);
    if (insecure && has_ca)
      spec.invalid("insecureSkipTLSVerify", "may not be true if caBundle is present");
  }
};

}  // namespace

KUBUS_KIND("apiregistration.k8s.io", APIService, ApiService);

}  // namespace kubus::store::kinds
