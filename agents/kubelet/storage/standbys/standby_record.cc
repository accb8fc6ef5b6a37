#include "agents/kubelet/storage/standbys/standby_record.h"

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/words.h"

namespace kubus::kubelet {
namespace {

constexpr std::array<std::string_view, 4> kStandbyRoles{"source", "standby", "spare", "promoted"};
constexpr std::pair<const char*, std::string StandbyRecord::*> kStandbyTexts[] = {
    {"uid", &StandbyRecord::uid},
    {"namespace", &StandbyRecord::ns},
    {"name", &StandbyRecord::name},
    {"peer", &StandbyRecord::peer},
    {"endpoint", &StandbyRecord::endpoint},
    {"restore", &StandbyRecord::restore},
    {"newerRound", &StandbyRecord::newer_round},
    {"givenUpRound", &StandbyRecord::given_up_round},
    {"key", &StandbyRecord::pair_key},
    {"keyDigest", &StandbyRecord::key_digest}};
constexpr std::pair<const char*, int64_t StandbyRecord::*> kStandbyTimes[] = {
    {"copyTime", &StandbyRecord::copy_time},
    {"comparedAt", &StandbyRecord::compared_at},
    {"endedAt", &StandbyRecord::ended_at}};
constexpr std::pair<const char*, bool StandbyRecord::*> kStandbyFlags[] = {
    {"paired", &StandbyRecord::is_paired},
    {"cloned", &StandbyRecord::was_cloned},
    {"damaged", &StandbyRecord::is_damaged},
    {"automatic", &StandbyRecord::is_automatic}};

constexpr const char* kSnapshotOfferWord = "@snapshot";

bool is_safe_round_name(const std::string& name) {
  constexpr size_t kMaxBytes = 64;
  return !name.empty() && name.size() <= kMaxBytes && consists_of_alnum_and("-", name);
}

}  // namespace

bool StandbyRecord::has_volume(std::string_view volume) const {
  return std::ranges::count(volumes, volume, &moves::Volume::name) > 0;
}

bool StandbyRecord::shares_volume(const StandbyRecord& other) const {
  return std::ranges::any_of(volumes, [&](const auto& one) { return other.has_volume(one.name); });
}

StandbyRecord new_standby_record(StandbyRole role, const Object& standby) {
  const standbys::Standby pair(standby);
  const bool sends = role == StandbyRole::kSource;
  return {.role = role,
          .uid = std::string(standby.uid()),
          .ns = std::string(standby.ns()),
          .name = std::string(standby.name()),
          .peer = sends ? pair.target : pair.source,
          .endpoint = sends ? pair.target_endpoint : pair.source_endpoint,
          .volumes = pair.volumes};
}

std::string record_text(const StandbyRecord& record) {
  boost::json::object out{
      {"role", kStandbyRoles.at(static_cast<size_t>(record.role))},
      {"rounds", boost::json::array(record.rounds.begin(), record.rounds.end())}};
  for (const auto& [key, member] : kStandbyTexts) out[key] = record.*member;
  for (const auto& [key, member] : kStandbyTimes) out[key] = record.*member;
  for (const auto& [key, member] : kStandbyFlags) out[key] = record.*member;
  for (const moves::Volume& one : record.volumes)
    make_array(out, "volumes").push_back(moves::value_of(one));
  return boost::json::serialize(out);
}

std::optional<StandbyRecord> read_standby_record(std::string_view text) {
  boost::system::error_code ignored;
  const boost::json::value value = boost::json::parse(text, ignored);
  const auto* role = std::ranges::find(kStandbyRoles, text_in(value, "role"));
  if (role == kStandbyRoles.end()) return std::nullopt;
  StandbyRecord out{.role = static_cast<StandbyRole>(role - kStandbyRoles.begin())};
  for (const auto& [key, member] : kStandbyTexts) out.*member = string_in(value, key);
  for (const auto& [key, member] : kStandbyTimes) out.*member = number_in(value, key);
  for (const auto& [key, member] : kStandbyFlags) out.*member = flag_in(value, key);
  for (const boost::json::value& round : array_in(value, "rounds")) {
    if (round.is_string()) out.rounds.emplace_back(round.get_string());
  }
  for (const boost::json::value& one : array_in(value, "volumes")) {
    out.volumes.push_back({.claim = string_in(one, "claim"),
                           .name = string_in(one, "name"),
                           .uid = string_in(one, "uid"),
                           .from_pool = true,
                           .pool_bytes = number_in(one, "poolBytes")});
  }
  if (out.uid.empty() || out.volumes.empty()) return std::nullopt;
  return out;
}

std::vector<std::string> RoundOffer::words() const {
  std::vector<std::string> out{
      volume, round, parent, std::to_string(time), compared, digest, is_first ? "first" : ""};
  if (follows) out.push_back(*follows);
  return out;
}

std::optional<RoundOffer> RoundOffer::of_words(const std::vector<std::string>& words) {
  enum Word : uint8_t { kVolume, kRound, kParent, kTime, kCompared, kDigest, kFirst, kFollows };
  if (words.size() <= kFirst || words[kRound].empty()) return std::nullopt;
  for (const Word at : {kRound, kParent, kCompared}) {
    if (!words[at].empty() && !is_safe_round_name(words[at])) return std::nullopt;
  }
  return RoundOffer{
      .volume = words[kVolume],
      .round = words[kRound],
      .parent = words[kParent],
      .time = leading_integer<int64_t>(words[kTime]),
      .compared = words[kCompared],
      .digest = words[kDigest],
      .is_first = !words[kFirst].empty(),
      .follows = words.size() > kFollows ? std::optional(words[kFollows]) : std::nullopt};
}

std::vector<std::string> SnapshotOffer::words() const {
  std::vector<std::string> out{kSnapshotOfferWord, id, name, std::to_string(time), volume, parent};
  out.insert(out.end(), volumes.begin(), volumes.end());
  return out;
}

std::optional<SnapshotOffer> SnapshotOffer::of_words(const std::vector<std::string>& words) {
  enum Word : uint8_t { kMark, kId, kName, kTime, kVolume, kParent, kVolumes };
  if (words.size() <= kVolumes || words[kMark] != kSnapshotOfferWord ||
      !is_safe_round_name(words[kId]) || !is_safe_round_name(words[kParent]) ||
      !consists_of_alnum_and("-.", words[kName]))
    return std::nullopt;
  return SnapshotOffer{.id = words[kId],
                       .name = words[kName],
                       .time = leading_integer<int64_t>(words[kTime]),
                       .volumes = {words.begin() + kVolumes, words.end()},
                       .volume = words[kVolume],
                       .parent = words[kParent]};
}

OfferStep step_for_offer(const RoundOffer& offer, const std::string& round) {
  if (round.empty() || offer.parent == round || offer.follows == round) return OfferStep::kAccept;
  return offer.follows ? OfferStep::kRefuse : OfferStep::kSetCopyAside;
}

}  // namespace kubus::kubelet
