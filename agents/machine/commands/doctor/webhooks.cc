#include "agents/machine/commands/doctor/webhooks.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/object.hpp>

#include "agents/machine/interface/local_cluster.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/schema/registry.h"
#include "services/history/explanation/obstacles/webhooks.h"

namespace kubus::machine::commands {
namespace {

// `troubled`: a TroubledWebhook of the store's statistics.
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

}  // namespace

std::optional<std::vector<FailingWebhook>> failing_webhooks(Session& session,
                                                            const explanation::Options& options,
                                                            const ObjectKey* configuration) {
  constexpr std::chrono::seconds kTimeout{2};
  std::vector<Object> configurations;
  for (const char* name : {"MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"}) {
    const schema::KindInfo& kind = schema::builtin_kind("admissionregistration.k8s.io", name);
    if (configuration != nullptr && *configuration->kind != kind) continue;
    if (auto all = session.list_all(kind, "", "", ""))
      configurations.insert(configurations.end(), all->items.begin(), all->items.end());
  }
  if (configurations.empty()) return std::nullopt;
  auto stats = request_stats(session, "store", {"0"}, kTimeout);
  if (!stats || stats->empty()) return std::nullopt;
  explanation::Reader reader(session, options);
  std::vector<FailingWebhook> out;
  for (const boost::json::value& one : array_in(stats->begin()->second, "troubled_webhooks")) {
    auto defines = [&](const ObjectKey& key) {
      return text_in(one, "resource") == key.kind->resource &&
             text_in(one, "configuration") == key.name;
    };
    if (!one.is_object() || (configuration != nullptr && !defines(*configuration))) continue;
    auto own = std::ranges::find_if(configurations, defines, &Object::key);
    auto service = own == configurations.end()
                       ? std::nullopt
                       : explanation::service_of_webhook(*own, text_in(one, "name"));
    if (service && usage::number_in(one, "waiting") == 0 &&
        explanation::is_back(reader, *service, text_in(one, "error")))
      continue;
    Finding finding = finding_of_webhook(one.get_object());
    out.push_back({finding.what, finding.remedy, std::nullopt});
    if (!service) continue;
    auto answer = explanation::explain(session, *service, options);
    if (answer && answer->state != explanation::Explanation::State::kHealthy)
      out.back().service = *std::move(answer);
  }
  return out;
}

std::optional<Check> check_webhooks(Session& session) {
  explanation::Options options;
  options.output = options.way_back = false;
  auto failing = failing_webhooks(session, options, nullptr);
  if (!failing) return std::nullopt;
  Check out{"webhooks", {}, "none is failing"};
  for (auto& [what, remedy, service] : *failing) {
    if (service && service->cause) {
      remedy = fmt::format("{}; `kubus why {}` shows the way back",
                           explanation::short_text(*service->cause, "", service->now_ns),
                           explanation::name_in(service->subject, ""));
    }
    out.problems.push_back({what, remedy});
  }
  return out;
}

}  // namespace kubus::machine::commands
