#include "services/store/state/kind_snapshot.h"

#include <algorithm>
#include <unordered_set>

#include "schemas/lib/base/check.h"
#include "services/common/host/secrets/seal.h"
#include "services/store/state/list_page.h"
#include "services/store/state/stored.h"

namespace kubus::store {

Result<std::shared_ptr<const KindSnapshot>> KindSnapshot::create(
    const StateContext& context, const schema::KindInfo& kind,
    const std::optional<std::string>& ns) {
  KUBUS_CHECK(!context.pinned);
  auto tables = context.engine->snapshot();
  if (!tables.ok()) return tables.error();
  std::shared_ptr<KindSnapshot> out(new KindSnapshot());
  out->kind_ = &kind;
  out->ns_ = ns;
  out->revision_ = context.committed.revision;
  out->count_ = context.committed_view().count(kind, ns);
  out->cluster_ = context.cluster_id;
  out->keys_ = context.keys;
  out->closed_secrets_ = context.options.closed_secrets;
  out->tables_ = *std::move(tables);
  // The engine's snapshot may be newer than that of context.tables, but never newer than the
  // overlay.
  std::string prefix = object_prefix(kind.number, ns);
  std::unordered_set<const Batch*> held;
  const OverlayMap& objects = context.tables.overlay().map(Keyspace::kObjects);
  for (auto at = objects.lower_bound(prefix); at != objects.end(); ++at) {
    if (!at->first.starts_with(prefix)) break;
    const OverlayPut* put = Overlay::visible(at->second, context.committed.number);
    if (put == nullptr) continue;
    out->changes_.push_back(change_of(*put));
    if (held.insert(put->batch).second) out->held_bytes_ += put->batch->bytes;
  }
  return std::shared_ptr<const KindSnapshot>(std::move(out));
}

KindSnapshot::Change KindSnapshot::change_of(const OverlayPut& put) {
  Change change{Payload(put.key, put.batch->memory), {}, {}, {}};
  if (put.erase) return change;
  const OverlayPut* record = put.next;
  KUBUS_CHECK(record != nullptr && record->space == Keyspace::kJournal);
  change.entry = put.value;
  change.record = record->value;
  const OverlayPut* behind = record->next;
  if (behind != nullptr && behind->space == Keyspace::kSecrets) change.secret = behind->value;
  return change;
}

Status KindSnapshot::list(const ListQuery& query, ListPage* page) const {
  *page = ListPage();
  auto position = position_of(query, cluster_);
  if (!position.ok()) return position.error();
  ContinueToken at = *std::move(position);
  KUBUS_CHECK(at.kind == kind_->number && at.ns == ns_);
  KUBUS_CHECK(at.revision == 0 || Revision(at.revision) == revision_);
  at.revision = revision_.value();
  page->revision = revision_;
  if (query.token.empty() && !query.filter) at.left = count_;
  PageBuilder builder(query, page);
  auto last = fill(object_prefix(at.kind, at.ns), at.after, &builder);
  if (!last) {
    *page = ListPage();
    return Error(Code::kExpired, "an object of the list can't be read");
  }
  builder.end(std::move(at), *std::move(last), cluster_);
  return {};
}

// Merges the tables with what the overlay had. Returns the last key inspected if there are more, or
// else ""; nullopt if an object can't be read.
std::optional<std::string> KindSnapshot::fill(const std::string& prefix, const std::string& after,
                                              PageBuilder* page) const {
  std::string from = after.empty() ? prefix : after + '\0', seen = after;
  auto table = tables_->cursor(Keyspace::kObjects);
  table->lower_bound(as_bytes(from));
  auto change =
      std::lower_bound(changes_.begin(), changes_.end(), from,
                       [](const Change& c, const std::string& key) { return c.name() < key; });
  while (true) {
    bool in_tables = table->valid() && as_text(table->key()).starts_with(prefix);
    bool changed = change != changes_.end();
    if (!in_tables && !changed) return "";
    int order = !changed ? -1 : !in_tables ? 1 : as_text(table->key()).compare(change->name());
    if (order < 0 || !change->entry.empty()) {
      if (!page->has_room()) return seen;
      Stored stored =
          order < 0 ? stored_in_tables(decode_entry(table->value())) : stored_in(*change);
      if (stored.is_pruned()) return std::nullopt;
      if (!page->add(std::move(stored))) return seen;
      seen = order < 0 ? as_text(table->key()) : change->name();
    }
    if (order <= 0) table->next();
    if (order >= 0) ++change;
  }
}

Stored KindSnapshot::stored_in_tables(const ObjectEntry& entry) const {
  Revision revision(entry.revision);
  Stored stored{revision, Revision(entry.created), {}};
  // The first version of a name never lies beside its record.
  if (entry.revision != entry.oid && !kind_->confidential) {
    Payload latest = latest_event(tables_, entry.oid, revision);
    if (!latest.empty()) {
      stored.bytes = object_of(latest, false);
      return stored;
    }
  }
  std::string key = revision_key(revision);
  auto record = tables_->get(Keyspace::kJournal, as_bytes(key));
  KUBUS_CHECK(record);
  auto secret =
      kind_->confidential ? tables_->get(Keyspace::kSecrets, as_bytes(key)) : std::nullopt;
  stored.bytes =
      body_in(revision, Payload(*record, tables_), secret ? Payload(*secret, tables_) : Payload());
  return stored;
}

Stored KindSnapshot::stored_in(const Change& change) const {
  ObjectEntry entry = decode_entry(change.entry);
  Revision revision(entry.revision);
  return {revision, Revision(entry.created),
          body_in(revision, change.key.part(change.record), change.key.part(change.secret))};
}

// Returns the object of a record, or its confidential body; empty if that can't be decrypted.
Payload KindSnapshot::body_in(Revision revision, const Payload& record,
                              const Payload& secret) const {
  auto decoded = decode_record(record.view());
  KUBUS_CHECK(decoded);
  bool confidential = (decoded->header.flags & RecordHeader::kSecret) != 0;
  bool sealed = confidential && secrets::header_of(secret.view()).has_value();
  if (confidential && !secret.empty() && !sealed) return secret;
  if (sealed && !closed_secrets_) {
    auto body = secrets::open(*keys_, {cluster_, revision.value()}, secret.view());
    return body ? Payload(*std::move(body)) : Payload();
  }
  if (decoded->header.format != RecordHeader::kDelta)
    return object_of(record.part(decoded->event), confidential);
  auto event = event_of(*tables_, *decoded);
  KUBUS_CHECK(event);
  Payload whole =
      event->made.empty() ? Payload(event->view, tables_) : Payload(std::move(event->made));
  return object_of(whole, confidential);
}

}  // namespace kubus::store
