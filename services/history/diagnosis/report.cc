#include "services/history/diagnosis/report.h"

#include <fmt/format.h>

#include <utility>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/phrases.h"
#include "services/common/kinds/admission/policy_phrases.h"
#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/images/uses.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/nodes/conditions.h"
#include "services/common/kinds/placement/plugins/room_phrases.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {
namespace {

constexpr std::pair<Topic, std::string_view> kTopics[] = {
    {Topic::kLostNode, "node.kubernetes.io/unreachable"},
    {Topic::kNodeUnderPressure, "-pressure"},
    {Topic::kUninitializedNode, cloud_controller::kTaint},
    {Topic::kControlPlaneOnly, "node-role.kubernetes.io/control-plane"},
    {Topic::kSelector, phrase::kSelector},
    {Topic::kTooManyPods, phrase::kTooManyPods},
    {Topic::kInsufficient, phrase::kInsufficient},
    {Topic::kVolumeElsewhere, phrase::kVolumeElsewhere},
    {Topic::kNoPool, phrase::kNoPool},
    {Topic::kPoolReserved, phrase::kPoolReserved},
    {Topic::kGuestCannot, guests::kCannot},
    {Topic::kNotPlaced, kNotPlaced},
    {Topic::kCsiDriver, phrase::kCsiDriver},
    {Topic::kDiskNotMounted, nodes::kDiskNotMounted},
    {Topic::kStaleFiles, standbys::kHowToOverrule},
    {Topic::kImageNotPushed, pushed::kNotPushed},
    {Topic::kImageNotDelivered, pushed::kNotDelivered},
    {Topic::kDenied, phrase::kDenied},
    {Topic::kPoolNearlyFull, nodes::kPoolUsedTo},
    {Topic::kFilesSetAside, nodes::kPoolSetAside},
    {Topic::kRoomAgain, nodes::kRoomAgain},
    {Topic::kClaimFillsDisk, nodes::kClaimNamed}};

// The kubelet's Events have the first wording, and the diagnosis of a status has the second.
Probe probe_in(std::string_view message) {
  if (message.starts_with(phrase::kReadiness) || message == kReadinessFails)
    return Probe::kReadiness;
  if (message.starts_with(phrase::kStartup) || message == kStartupFails) return Probe::kStartup;
  return message.starts_with(phrase::kLiveness) ? Probe::kLiveness : Probe::kNone;
}

std::optional<int> exit_code_in(std::string_view message) {
  const std::string_view before = phrase::kExitCode;
  if (!message.starts_with(before)) return std::nullopt;
  message.remove_prefix(before.size());
  return parse_integer<int>(message.substr(0, message.find_first_of(",:")));
}

}  // namespace

Report report_in(std::string_view message) {
  Report out{.has_several_reasons = has_phrase(message, phrase::kReasonSeparator),
             .exit_code = exit_code_in(message),
             .failed_probe = probe_in(message)};
  // The rest of such a message is a program's own text.
  if (out.exit_code || out.failed_probe != Probe::kNone) return out;
  for (const auto& [topic, words] : kTopics) {
    if (has_phrase(message, words)) out.topics.insert(topic);
  }
  out.policy = between(message, phrase::kPolicyNamed, "'");
  out.binding = between(message, phrase::kBindingNamed, "'");
  out.webhook = between(message, fmt::format(" {}\"", phrase::kWebhook), "\"");
  out.webhook_denies = has_phrase(message, fmt::format("\"{}\"{}", out.webhook, phrase::kDenied));
  out.revert = between(message, snapshots::kWaitsForRevert, "\"");
  out.move = between(message, moves::kWaitsForMove, "\"");
  return out;
}

}  // namespace kubus::diagnosis
