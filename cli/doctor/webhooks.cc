#include "cli/doctor/webhooks.h"

#include <fmt/format.h>

#include "cli/cluster/stats.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

Finding finding_of_webhook(const boost::json::object& troubled) {
  std::string_view resource = text_in(troubled, "resource");
  if (resource.ends_with('s')) resource.remove_suffix(1);
  std::string object = fmt::format("{}/{}", resource, text_in(troubled, "configuration"));
  std::string what = fmt::format("webhook {} of {}", text_in(troubled, "name"), object);
  double waiting = usage::number_in(troubled, "waiting");
  double failures = usage::number_in(troubled, "failures");
  if (waiting > 0)
    what += fmt::format(" hangs, and delays {:.0f} request{}", waiting, waiting > 1 ? "s" : "");
  if (failures > 0) {
    what += fmt::format("{} has failed {}, so requests {}: {}", waiting > 0 ? "; it" : "",
                        failures > 1 ? fmt::format("{:.0f} times in a row", failures) : "once",
                        flag_in(troubled, "ignored") ? "pass without it" : "are refused",
                        text_in(troubled, "error"));
  }
  return {printable(what),
          printable(fmt::format(
              "repair the webhook's server; if it is gone for good, `kubus delete {}`", object))};
}

std::optional<Check> check_webhooks(Session& session, const ObjectKey* configuration) {
  constexpr std::chrono::seconds kTimeout{2};
  size_t count = 0;
  for (const char* name : {"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}) {
    const schema::KindInfo& kind = schema::builtin_kind("admissionregistration.k8s.io", name);
    if (configuration != nullptr && *configuration->kind != kind) continue;
    if (auto all = session.list_all(kind, "", "", "")) count += all->items.size();
  }
  if (count == 0) return std::nullopt;
  auto stats = request_stats(session, "store", {"0"}, kTimeout);
  if (!stats || stats->empty()) return std::nullopt;
  Check out{"webhooks", {}, "none has failed lately"};
  for (const boost::json::value& one : array_in(stats->begin()->second, "troubled_webhooks")) {
    bool asked =
        configuration == nullptr || (text_in(one, "resource") == configuration->kind->resource &&
                                     text_in(one, "configuration") == configuration->name);
    if (asked && one.is_object()) out.problems.push_back(finding_of_webhook(one.get_object()));
  }
  return out;
}

}  // namespace kubus::cli
