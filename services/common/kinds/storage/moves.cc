#include "services/common/kinds/storage/moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/moves/v1/moves_generated.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::moves {

namespace json = boost::json;

Move::Move(const Object& move) {
  const auto* spec = move.as<v1::VolumeMove>()->spec();
  if (const auto* given = spec ? spec->failover() : nullptr) {
    failover = {.node = string_of(given->node()),
                .not_before = given->not_before().value_or(0),
                .force = given->force().value_or(false),
                .is_automatic = given->automatic().value_or(false)};
  }
  const auto* status = move.as<v1::VolumeMove>()->status();
  if (status == nullptr) return;
  phase = text_of(status->phase());
  reason = text_of(status->reason());
  message = text_of(status->message());
  source = text_of(status->source());
  target = text_of(status->target());
  restore = text_of(status->restore());
  standby = text_of(status->standby());
  old_addresses = strings_of(status->old_addresses());
  attempt = status->attempt().value_or(0);
  stop_time = status->stop_time().value_or(0);
  phase_time = status->phase_time().value_or(0);
  for (const auto* v : Elements(status->volumes()))
    volumes.push_back({string_of(v->claim()), string_of(v->name()), string_of(v->uid()),
                       string_of(v->kept_as()), v->from_pool().value_or(false),
                       v->pool_bytes().value_or(0), string_of(v->storage_class_name())});
  if (const auto* c = status->copy(); c != nullptr && c->attempt().value_or(0) == attempt)
    copy = {string_of(c->state()), string_of(c->message()), c->bytes().value_or(0),
            c->copied_bytes().value_or(0), c->time().value_or(0)};
}

bool Move::has_claim(std::string_view name) const {
  return std::ranges::count(volumes, name, &Volume::claim) > 0;
}

bool Move::involves_pools() const {
  return std::ranges::any_of(volumes, [](const Volume& v) { return v.from_pool || v.to_pool(); });
}

json::object value_of(const Volume& volume) {
  json::object out{{"claim", volume.claim},
                   {"name", volume.name},
                   {"uid", volume.uid},
                   {"keptAs", volume.kept_as}};
  if (volume.from_pool) out["fromPool"] = true;
  if (volume.to_pool()) out["poolBytes"] = volume.pool_bytes;
  if (!volume.new_class.empty()) out["storageClassName"] = volume.new_class;
  return out;
}

const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "volumemoves");
  return kKind;
}

std::string_view node_of_movable(const Object& volume) {
  bool movable = volume && !volume.terminating() && storage::phase_of(volume) == "Bound" &&
                 volume.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner &&
                 !volume.annotation(storage::kEphemeralVolume);
  return movable ? volume.label(storage::kHostname).value_or("") : "";
}

std::string restore_of(const Object& system) {
  auto time = system ? system.annotation(backups::kRestoredAt) : std::nullopt;
  return time ? fmt::format("{} to revision {}", *time, backups::restored_revision(system)) : "";
}

wire::RequestT report_request(const Object& move, const Report& report) {
  constexpr size_t kMaxMessageBytes = 1000;
  json::object patch;
  make_object(patch, "status")["copy"] =
      json::object{{"attempt", Move(move).attempt},
                   {"state", report.state},
                   {"message", clipped_to_bytes(printable(report.message), kMaxMessageBytes)},
                   {"bytes", report.bytes},
                   {"copiedBytes", report.copied_bytes}};
  if (report.time != 0)
    make_object(make_object(patch, "status"), "copy")["time"] = codec::format_time(report.time);
  return kit::merge_patch_request(move.key(), json::serialize(patch),
                                  {.subresource = "status", .uid = std::string(move.uid())});
}

wire::RequestT copy_stream_request(const Object& move, std::vector<std::string> words) {
  wire::RequestT out = kit::request_for(wire::Verb::Connect, move.key());
  kit::set_options({.subresource = std::string(kStream), .uid = std::string(move.uid())}, &out);
  out.operations[0]->connect = std::make_unique<wire::ConnectT>();
  out.operations[0]->connect->command = std::move(words);
  return out;
}

json::object new_move(std::string_view claim, const std::vector<std::string>& nodes) {
  constexpr size_t kMaxPrefix = 50;
  std::string prefix(claim.substr(0, std::min(claim.find('.'), kMaxPrefix)));
  json::object out;
  make_object(out, "metadata")["generateName"] = prefix + "-";
  out["spec"] = json::object{{"claim", claim}, {"to", json::array(nodes.begin(), nodes.end())}};
  return out;
}

json::object new_conversion(std::string_view claim, std::string_view storage_class,
                            std::string_view node) {
  json::object out = new_move(claim, {});
  make_object(out, "spec")["convert"] =
      json::object{{"storageClassName", storage_class}, {"node", node}};
  return out;
}

json::object new_failover(std::string_view claim, const Failover& failover) {
  json::object out = new_move(claim, {});
  json::object& given = make_object(make_object(out, "spec"), "failover");
  given["node"] = failover.node;
  given["force"] = failover.force;
  if (failover.is_automatic) given["automatic"] = true;
  if (failover.not_before != 0) given["notBefore"] = codec::format_time(failover.not_before);
  return out;
}

}  // namespace kubus::moves
