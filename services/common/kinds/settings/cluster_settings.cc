#include "services/common/kinds/settings/cluster_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json/parse.hpp>

#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::settings {
namespace {

namespace json = boost::json;

struct Retention {
  const char* field;
  int64_t usual;  // without the field
};
constexpr std::array<Retention, 7> kRetentions{{{"keepHours", 24},
                                                {"keepRevisions", 1'000'000},
                                                {"keepMiB", 4096},
                                                {"keepChangesDays", INT64_MAX},
                                                {"keepChangesMiB", 1024},
                                                {"keepAuditMiB", 16},
                                                {"keepVolumeHours", 24}}};

// 0 stands for no limit.
bool is_tighter(int64_t after, int64_t before) {
  return after != 0 && (before == 0 || after < before);
}

}  // namespace

ObjectKey key() {
  return {&schema::builtin_kind("kubus.io", "clustersettings"), "", "cluster"};
}

json::object spec_of(const Object& object) {
  json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  return spec.is_object() ? spec.get_object() : json::object();
}

json::object MachineEntry::to_json() const {
  return {{"name", name},       {"state", state},      {"observedGeneration", generation},
          {"message", message}, {"inForce", in_force}, {"backupDestination", backup_destination}};
}

std::vector<MachineEntry> machines_of(const Object& object) {
  std::vector<MachineEntry> out;
  if (!object) return out;
  const json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
  for (const json::value& one : array_in(status, "machines")) {
    out.push_back({string_in(one, "name"), string_in(one, "state"),
                   number_in(one, "observedGeneration"), string_in(one, "message"),
                   object_in(one, "inForce"), string_in(one, "backupDestination")});
  }
  return out;
}

const json::object& schedule_in(const json::object& spec, std::string_view destination) {
  static const json::object kNone;
  for (const json::value& schedule : array_in(spec, "backupSchedules")) {
    if (schedule.is_object() && text_in(schedule, "destination") == destination)
      return schedule.get_object();
  }
  return kNone;
}

std::vector<std::string> lowered_limits(const json::object& before, const json::object& after,
                                        const json::value& status) {
  std::vector<std::string> out;
  for (const auto& [field, usual] : kRetentions) {
    if (number_in(after, field, usual) < number_in(before, field, usual)) out.emplace_back(field);
  }
  auto is_shorter = [&](const json::key_value_pair& kind) {
    auto was = parse_duration(text_in(object_in(before, "keepKinds"), kind.key())),
         is = parse_duration(text_in(object_in(after, "keepKinds"), kind.key()));
    return is && (!was || *is < *was);
  };
  if (std::ranges::any_of(object_in(after, "keepKinds"), is_shorter)) out.emplace_back("keepKinds");
  auto keeps_fewer = [&](const json::value& schedule) {
    const json::object& was = schedule_in(before, text_in(schedule, "destination"));
    return is_tighter(number_in(schedule, "keep"), number_in(was, "keep"));
  };
  if (std::ranges::any_of(array_in(after, "backupSchedules"), keeps_fewer))
    out.emplace_back("backupSchedules");
  if (is_tighter(number_in(after, "streamMaxBytes"), number_in(before, "streamMaxBytes")))
    out.emplace_back("streamMaxBytes");
  if (number_in(after, "streamDeleted") > number_in(before, "streamDeleted"))
    out.emplace_back("streamDeleted");
  // Some machine may have kept more than the spec says.
  for (const json::value& item : array_in(before, "undecided")) {
    std::string field(item.as_string());
    bool decided = std::ranges::count(array_in(after, "undecided"), item) == 0 ||
                   value_in(before, field) != value_in(after, field);
    auto loses = [&](const json::value& machine) {
      std::string_view kept = text_in(object_in(machine, "inForce"), field);
      boost::system::error_code clipped;  // such a value counts as the default
      json::object own;
      own[field] = json::parse(kept, clipped);
      return !kept.empty() && std::ranges::count(lowered_limits(own, after), field) > 0;
    };
    if (decided && std::ranges::count(out, field) == 0 &&
        std::ranges::any_of(array_in(status, "machines"), loses))
      out.push_back(field);
  }
  return out;
}

std::string loss_text(const std::vector<std::string>& limits) {
  return fmt::format(
      "clustersettings/cluster: what lies beyond the new {} is deleted, and no undo brings it back",
      fmt::join(limits, ", "));
}

}  // namespace kubus::settings
