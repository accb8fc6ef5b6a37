#include "bus/nats/tickets.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/store/write/stages.h"

namespace kubus::store {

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
      bus::issue_tickets(ClusterName(s.env.state.cluster_id()), s.env.cluster_ca_key, holder);
  Result<Buffer> bytes = codec::from_value(*created->kind, created->now, nullptr);
  if (!bytes) return bytes.error();
  created->bytes = *std::move(bytes);
  set_revision(*created->kind, created->revision, &created->bytes);
  return {};
}

}  // namespace kubus::store
