#include "services/common/kinds/storage/standbys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "bus/kit/requests.h"
#include "schemas/bus/heartbeat_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/moves/v1/moves_generated.h"

namespace kubus::standbys {
namespace {

constexpr std::array<std::string_view, 5> kPhaseNames{"Unplaced", "Copying", "Current", "Behind",
                                                      "Ahead"};
constexpr std::array<std::string_view, 5> kAutomaticNames{"", "Refused", "Suspended", "Armed",
                                                          "Due"};

std::string reported_text(std::string_view text) {
  constexpr size_t kMaxBytes = 400;
  return std::string(clipped_to_bytes(printable(text), kMaxBytes));
}

}  // namespace

std::string_view name_of(Phase phase) {
  return kPhaseNames.at(static_cast<size_t>(phase));
}

std::string_view name_of(Automatic state) {
  return kAutomaticNames.at(static_cast<size_t>(state));
}

Standby::Standby(const Object& standby) {
  if (const auto* spec = standby.as<moves::v1::VolumeStandby>()->spec()) {
    source = text_of(spec->source());
    target = text_of(spec->node_name());
    source_endpoint = text_of(spec->source_endpoint());
    target_endpoint = text_of(spec->endpoint());
    images = strings_of(spec->images());
    never_pulled = strings_of(spec->never_pulled());
    pull_secrets = strings_of(spec->image_pull_secrets());
    is_automatic = spec->automatic().value_or(false);
    for (const auto* one : Elements(spec->volumes())) {
      volumes.push_back({.claim = string_of(one->claim()),
                         .name = string_of(one->name()),
                         .uid = string_of(one->uid()),
                         .from_pool = one->from_pool().value_or(false),
                         .pool_bytes = one->pool_bytes().value_or(0)});
    }
  }
  if (!target.empty()) state.phase = Phase::kCopying;
  const auto* status = standby.as<moves::v1::VolumeStandby>()->status();
  if (status == nullptr) return;
  const auto* named = std::ranges::find(kPhaseNames, text_of(status->phase()));
  if (named != kPhaseNames.end()) state.phase = static_cast<Phase>(named - kPhaseNames.begin());
  state.message = text_of(status->message());
  state.obstacle = text_of(status->obstacle());
  state.failover = text_of(status->failover());
  state.phase_time = status->phase_time().value_or(0);
  state.copy_time = status->copy_time().value_or(0);
  state.compared_time = status->compared_time().value_or(0);
  state.differed_time = status->differed_time().value_or(0);
  const auto* automatic = std::ranges::find(kAutomaticNames, text_of(status->automatic()));
  if (automatic != kAutomaticNames.end())
    state.automatic.state = static_cast<Automatic>(automatic - kAutomaticNames.begin());
  state.automatic.message = text_of(status->automatic_message());
  state.automatic.time = status->automatic_time().value_or(0);
  if (const auto* lease = status->lease()) {
    is_alone = !text_of(lease->alone()).empty();
    key_digest = text_of(lease->key_digest());
  }
}

bool Standby::has_claim(std::string_view name) const {
  return std::ranges::count(volumes, name, &moves::Volume::claim) > 0;
}

Buffer encode_heartbeat(bool starting, const std::vector<Report>& reports) {
  flatbuffers::FlatBufferBuilder b;
  std::vector<flatbuffers::Offset<wire::StandbyReport>> items;
  items.reserve(reports.size());
  for (const Report& one : reports) {
    items.push_back(wire::CreateStandbyReportDirect(
        b, one.uid.c_str(), one.copy_time, reported_text(one.error).c_str(), one.compared_time,
        one.differed_time, reported_text(one.obstacle).c_str(), one.is_outdated,
        static_cast<uint8_t>(one.lease), one.has_pool_failed,
        reported_text(one.fence_error).c_str()));
  }
  b.Finish(wire::CreateNodeHeartbeatDirect(b, starting, false, items.empty() ? nullptr : &items));
  return {b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize()};
}

std::vector<Report> reports_in_heartbeat(ByteView bytes) {
  const Buffer aligned(bytes.begin(), bytes.end());
  flatbuffers::Verifier verifier(aligned.data(), aligned.size());
  if (!verifier.VerifyBuffer<wire::NodeHeartbeat>(nullptr)) return {};
  auto time = [](int64_t seconds) { return std::clamp<int64_t>(seconds, 0, UINT32_MAX); };
  std::vector<Report> out;
  const auto* heartbeat = flatbuffers::GetRoot<wire::NodeHeartbeat>(aligned.data());
  for (const auto* one : Elements(heartbeat->standbys())) {
    out.push_back({.uid = string_of(one->uid()),
                   .error = reported_text(text_of(one->error())),
                   .copy_time = time(one->copy_time()),
                   .compared_time = time(one->compared_time()),
                   .differed_time = time(one->differed_time()),
                   .obstacle = reported_text(text_of(one->obstacle())),
                   .is_outdated = one->outdated(),
                   .lease = std::to_underlying(Lease::kEnded) >= one->lease() ? Lease(one->lease())
                                                                              : Lease::kNone,
                   .has_pool_failed = one->pool_failed(),
                   .fence_error = reported_text(text_of(one->fence_error()))});
  }
  return out;
}

const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "volumestandbys");
  return kKind;
}

wire::RequestT stream_request(const ObjectKey& standby, const std::string& uid,
                              std::vector<std::string> words) {
  wire::RequestT out = kit::request_for(wire::Verb::Connect, standby);
  kit::set_options({.subresource = std::string(kStream), .uid = uid}, &out);
  out.operations[0]->connect = std::make_unique<wire::ConnectT>();
  out.operations[0]->connect->command = std::move(words);
  return out;
}

// A sandboxed runtime takes its packets from the interface, past the hooks of nftables.
std::string obstacle_to_fence(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (spec == nullptr) return "";
  if (spec->host_network().value_or(false))
    return fmt::format("pod/{} uses hostNetwork, which no fence can hold", pod.name());
  if (text_of(spec->runtime_class_name()).empty()) return "";
  return fmt::format("pod/{} has a runtimeClassName, and its runtime may bypass the fence",
                     pod.name());
}

std::string choice_of_copies(const ObjectKey& standby, std::string_view source) {
  return fmt::format(
      "`kubus node failover {0}` continues with the standby's copy, and `kubus delete "
      "volumestandby "
      "{1} -n {2}` with the files on {0}. The other files are set aside",
      source, standby.name, standby.ns);
}

// A node has set its files aside before it can be left again, so each needs only one entry.
std::string left_after_switch(const Object& volume, std::string_view node, std::string_view uid) {
  std::string out = fmt::format("{}/{}", node, uid);
  for (std::string_view rest = volume.annotation(kLeft).value_or(""); !rest.empty();) {
    const std::string_view entry = take_until(&rest, ',');
    if (entry.substr(0, entry.find('/')) != node) out.append(",").append(entry);
  }
  return out;
}

bool has_left(const Object& volume, std::string_view node, std::string_view uid) {
  const std::string entries = fmt::format(",{},", volume.annotation(kLeft).value_or(""));
  return entries.find(fmt::format(",{}/{},", node, uid)) != std::string::npos;
}

std::string_view last_left(const Object& volume) {
  const std::string_view entries = volume.annotation(kLeft).value_or("");
  return entries.substr(0, entries.find('/'));
}

}  // namespace kubus::standbys
