#include "bus/nats/tickets.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "bus/nats/ticket_history.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

std::string history_of(const Scope& s) {
  return to_hex(as_bytes(s.env.state.history_id()));
}

}  // namespace

Step prepare_join(Scope& s, Draft* created) {
  if (created->kind->builtin_resource() != "nodecredentials") return {};
  json::object& credential = created->now.get_object();
  if (s.dry_run) make_object(credential, "status").erase("certificate");
  json::object& metadata = make_object(credential, "metadata");
  boost::system::error_code code;
  json::value keys =
      json::parse(text_in(object_in(metadata, "annotations"), bus::kKeysAnnotation), code);
  if (!keys.is_object()) return {};
  keys.get_object()[bus::kHistoryField] = history_of(s);
  make_object(metadata, "annotations")[bus::kKeysAnnotation] = json::serialize(keys);
  return {};
}

Step add_tickets(Scope& s, Draft* created) {
  // Nobody could revoke the tickets of a dry run.
  if (s.dry_run || created->kind->builtin_resource() != "nodecredentials") return {};
  json::object& credential = created->now.get_object();
  bus::TicketHolder holder{.node = std::string(created->name),
                           .ingress = flag_in(object_in(credential, "spec"), "ingress"),
                           .revision = created->revision.value()};
  json::object& metadata = make_object(credential, "metadata");
  holder.keys = bus::parse_keys(holder.node,
                                text_in(object_in(metadata, "annotations"), bus::kKeysAnnotation));
  if (holder.keys.empty()) return {};
  make_object(metadata, "annotations")[bus::kTicketsAnnotation] =
      bus::issue_tickets(ClusterName(s.env.state.cluster_id()),
                         bus::ticket_secret(s.env.cluster_ca_key, history_of(s)), holder);
  Result<Buffer> bytes = codec::from_value(*created->kind, created->now, nullptr);
  if (!bytes) return bytes.error();
  created->bytes = *std::move(bytes);
  set_revision(*created->kind, created->revision, &created->bytes);
  return {};
}

}  // namespace kubus::store
