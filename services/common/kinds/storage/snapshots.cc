#include "services/common/kinds/storage/snapshots.h"

#include <algorithm>
#include <array>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/snapshots/v1/snapshots_generated.h"

namespace kubus::snapshots {
namespace {

namespace json = boost::json;

// In the order of their enumerations.
constexpr std::array<std::string_view, 4> kReasons = {"Manual", "SetAside", "Hourly", "Release"};
constexpr std::array<std::string_view, 3> kPhases = {"Pending", "Ready", "Failed"};
constexpr std::array<std::string_view, 5> kRevertPhases = {"Stopping", "Stopped", "Reverting",
                                                           "Succeeded", "Failed"};

template <class Enum>
std::optional<Enum> find_named(const auto& names, std::string_view name) {
  const auto* found = std::ranges::find(names, name);
  if (found == names.end()) return std::nullopt;
  return static_cast<Enum>(found - names.begin());
}

std::vector<Volume> volumes_in(const auto& status) {
  std::vector<Volume> out;
  for (const v1::SnapshotVolume* volume : Elements(status.volumes())) {
    out.push_back({.claim = string_of(volume->claim()),
                   .name = string_of(volume->name()),
                   .bytes = volume->bytes().value_or(0)});
  }
  return out;
}

}  // namespace

std::string_view name_of(Reason reason) {
  return kReasons.at(static_cast<size_t>(reason));
}

std::string_view name_of(Phase phase) {
  return kPhases.at(static_cast<size_t>(phase));
}

std::string_view name_of(RevertPhase phase) {
  return kRevertPhases.at(static_cast<size_t>(phase));
}

std::optional<Reason> reason_named(std::string_view name) {
  return find_named<Reason>(kReasons, name);
}

const Volume* find_claim(const std::vector<Volume>& volumes, std::string_view claim) {
  auto found = std::ranges::find(volumes, claim, &Volume::claim);
  return found == volumes.end() ? nullptr : &*found;
}

json::array value_of(const std::vector<Volume>& volumes) {
  json::array out;
  for (const Volume& volume : volumes) {
    out.push_back(
        json::object{{"claim", volume.claim}, {"name", volume.name}, {"bytes", volume.bytes}});
  }
  return out;
}

Snapshot::Snapshot(const Object& snapshot) {
  if (const auto* spec = snapshot.as<v1::LocalSnapshot>()->spec()) {
    claim = text_of(spec->claim());
    note = text_of(spec->note());
    node = text_of(spec->node_name());
    id = text_of(spec->id());
    reason = reason_named(text_of(spec->reason())).value_or(reason);
    held_until = spec->held_until().value_or(0);
  }
  if (const auto* status = snapshot.as<v1::LocalSnapshot>()->status()) {
    phase = find_named<Phase>(kPhases, text_of(status->phase())).value_or(phase);
    message = text_of(status->message());
    time = status->time().value_or(0);
    volumes = volumes_in(*status);
  }
}

Revert::Revert(const Object& revert) {
  if (const auto* spec = revert.as<v1::VolumeRevert>()->spec()) {
    snapshot = text_of(spec->snapshot());
    node = text_of(spec->node_name());
    workloads = strings_of(spec->workloads());
  }
  if (const auto* status = revert.as<v1::VolumeRevert>()->status()) {
    phase = find_named<RevertPhase>(kRevertPhases, text_of(status->phase())).value_or(phase);
    message = text_of(status->message());
    snapshot_id = text_of(status->snapshot_id());
    set_aside = text_of(status->set_aside());
    restore = text_of(status->restore());
    volumes = volumes_in(*status);
  }
}

const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "localsnapshots");
  return kKind;
}

const schema::KindInfo& revert_kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "volumereverts");
  return kKind;
}

std::string name_prefix(std::string_view claim) {
  constexpr size_t kMaxPrefix = 40;
  return std::string(claim.substr(0, std::min(claim.find('.'), kMaxPrefix))) + "-";
}

json::object new_snapshot(std::string_view claim, Reason reason) {
  json::object out;
  make_object(out, "metadata")["generateName"] = name_prefix(claim);
  out["spec"] = json::object{{"claim", claim}, {"reason", name_of(reason)}};
  return out;
}

}  // namespace kubus::snapshots
