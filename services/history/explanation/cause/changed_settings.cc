#include "services/history/explanation/cause/changed_settings.h"

#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/nodes/control_plane.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/settings/values.h"
#include "services/history/explanation/cause/proofs.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;
using SpecComparison = std::function<bool(const json::object& then, const json::object& now)>;

// Returns the last edit of these fields before which the spec was better than now.
std::optional<Change> breach_of_settings(Reader& reader, PathParts fields,
                                         const SpecComparison& was_better) {
  Reader quiet(reader, reader.options());  // few readers have the right, so its lack is no news
  Object now = quiet.get(settings::key());
  if (!now) return {};
  Check check{.passes = [&](const Scene& scene) {
    Object then = scene.get(now.key());
    return then && was_better(settings::spec_of(then), settings::spec_of(now));
  }};
  return repeat(quiet, check, touching(changes_of(quiet, now.key()), fields)).breach;
}

std::vector<ip::Range> ranges_of_setting(std::string_view text) {
  return ip::parse_range_list(text).value_or(std::vector<ip::Range>());
}

}  // namespace

std::optional<Suspect> suspect_dns_setting(Reader& reader, const Case& problem,
                                           const Clues& clues) {
  const std::set<std::string> words = words_of(to_lower(clues.errors));
  auto named_entries = [&](const json::object& spec) {
    std::set<std::string> out;
    for (bool zone : {false, true}) {
      for (const json::value& text : array_in(spec, zone ? "dnsForwards" : "dnsHosts")) {
        auto entry =
            (zone ? settings::parse_dns_forward : settings::parse_dns_host)(text.as_string());
        auto names_it = [&](const std::string& word) {
          if (word == entry->name) return naming_of(clues.errors, word, "") != Naming::kNone;
          return zone && word.ends_with("." + entry->name);
        };
        if (entry && std::ranges::any_of(words, names_it)) out.emplace(text.as_string());
      }
    }
    return out;
  };
  auto change = breach_of_settings(
      reader, {"spec.dnsHosts", "spec.dnsForwards"},
      [&](auto& then, auto& now) { return named_entries(then) != named_entries(now); });
  if (!change) return {};
  change->evidence = "It changed how a name in the error is resolved.";
  // A peer that answers, or that fails much later, can have a fault of its own.
  constexpr int64_t kSoonSeconds = 3600;
  bool fits = clues.symptom != Symptom::kBadAnswer && clues.symptom != Symptom::kRejected &&
              problem.finding.start < change->time_ns / kSecond + kSoonSeconds;
  return Suspect{.change = *change, .strength = fits ? Strength::kNamed : Strength::kPlausible};
}

void blame_schedulable(Reader& reader, Explanation* out, Repair* repair) {
  if (!out->cause || !out->cause->by_cluster) return;
  const Change taint = *out->cause;
  std::string path = fmt::format("spec.taints[{}]", control_plane::kRole);
  if (std::ranges::count(taint.fields, path, &inquiry::FieldChange::path) == 0) return;
  auto change = breach_of_settings(reader, {"spec.schedulable"},
                                   [](auto& then, auto&) { return flag_in(then, "schedulable"); });
  if (!change || change->revision > taint.revision) return;
  *repair = convict(*change, out->certainty,
                    fmt::format("It made the cluster taint node/{}, which keeps the Pods off.",
                                taint.object.name),
                    out);
  repair->by_hand = "turn the setting schedulable on again";
}

void blame_balancer_range(Reader& reader, const Object& service, Explanation* out, Repair* repair) {
  const json::object own = section_of(service, "spec");
  if (own.contains("loadBalancerClass")) return;
  auto wanted = ip::parse_address(text_in(own, "loadBalancerIP"));
  auto usable_addresses = [&](const json::object& spec) {
    ip::Number count = 0;
    for (const ip::Range& range : ranges_of_setting(text_in(spec, "loadBalancerRange"))) {
      json::value family = range.family() == ip::Family::kV6 ? "IPv6" : "IPv4";
      if (std::ranges::count(array_in(own, "ipFamilies"), family) == 0) continue;
      if (!wanted) count += range.last.number - range.first.number + 1;
      if (wanted && range.contains(*wanted)) count = 1;
    }
    return count;
  };
  auto change = breach_of_settings(reader, {"spec.loadBalancerRange"}, [&](auto& then, auto& now) {
    bool refused = !out->message.empty() || usable_addresses(now) == 0;
    return refused && text_in(now, "cloudProvider").empty() &&
           usable_addresses(then) > usable_addresses(now);
  });
  if (change && (!out->cause || out->cause->revision < change->revision))
    *repair = convict(*change, Certainty::kInferred,
                      "It removed addresses that the Service could have got.", out);
}

std::optional<Repair> describe_subscription(Reader& reader, const Object& subscription,
                                            Explanation* out) {
  std::string error = string_in(section_of(subscription, "status"), "error");
  if (error.empty()) return {};
  out->summary = "It doesn't deliver";
  out->message = error;
  // The refusal of an address ends with the command that allows it.
  auto refused =
      ip::parse_range(trimmed(std::string_view(error).substr(error.rfind(' ') + 1), "`"));
  auto change =
      breach_of_settings(reader, {"spec.allowSubscriptionAddresses"}, [&](auto& then, auto&) {
        return refused && std::ranges::any_of(
                              ranges_of_setting(text_in(then, "allowSubscriptionAddresses")),
                              [&](const ip::Range& range) { return range.contains(*refused); });
      });
  Repair repair;
  if (change)
    repair = convict(*change, Certainty::kRecorded, "Before it, the address was allowed.", out);
  repair.by_hand = "remove the obstacle that the message names";
  return repair;
}

}  // namespace kubus::explanation
