// Events after a revision in a lane. Each event refers to the previous one of its lanes
// (previous_*). Marks, one for each kMarkEvery events, give places to start, which limits the
// length of a walk.
#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "services/store/state/context.h"
#include "services/store/state/event_builder.h"

namespace kubus::store {
namespace {

enum class Form { kCluster, kResource, kNamespace, kObject, kNode };

Form form_of(const Lane& lane) {
  if (!lane.node.empty()) return Form::kNode;
  if (lane.kind == nullptr) return Form::kCluster;
  if (!lane.name.empty()) return Form::kObject;
  return lane.ns.empty() ? Form::kResource : Form::kNamespace;
}

std::string key_of(const Lane& lane) {
  switch (form_of(lane)) {
    case Form::kResource:
      return resource_lane(lane.kind->number);
    case Form::kNamespace:
      return namespace_lane(lane.kind->number, lane.ns);
    case Form::kNode:
      return node_lane(lane.node);
    default:
      return "";
  }
}

class Reader {
 public:
  Reader(const StateContext& context, const Lane& lane, uint64_t limit, size_t max_bytes)
      : context_(context),
        lane_(lane),
        form_(form_of(lane)),
        limit_(limit),
        max_bytes_(max_bytes) {}

  // Returns the lane's last event at or before `at`, starting at the first mark after it or at the
  // lane's head.
  uint64_t last_before(uint64_t at, uint64_t head) {
    std::string lane = key_of(lane_), prefix = lane + '\0';
    Merged marks = context_.tables.merged(Keyspace::kMarks, limit_);
    marks.seek_from(mark_key(lane, Revision(at + 1)));
    uint64_t found = marks.at_prefix(prefix) ? read_u64(marks.key(), prefix.size()) : head;
    while (found > at && found > context_.tables.compacted().revision)
      found = link_at(found).previous;
    return found;
  }

  EventsPage run(uint64_t after, uint64_t head) {
    page_.head = Revision(head);
    page_.complete_to = Revision(std::max(after, head));
    if (after >= head) return std::move(page_);
    switch (form_) {
      case Form::kCluster:
        read_cluster(after, head);
        break;
      case Form::kObject:
        read_object(after, head);
        break;
      default:
        read_marked(after, head);
    }
    return std::move(page_);
  }

 private:
  struct Link {
    Payload value;
    Payload bytes;  // the event
    Record record;
    const wire::Event* event = nullptr;
    std::optional<NoticeEntry> notice;  // set if the node's lane has only a notice of it
    uint64_t previous = 0;
  };

  Link link_at(uint64_t revision) const {
    Link link;
    link.value = context_.tables.get(Keyspace::kJournal, revision_key(Revision(revision)), limit_);
    read(revision, &link);
    if (form_ == Form::kResource) link.previous = link.event->previous_resource();
    if (form_ == Form::kNamespace) link.previous = link.event->previous_namespace();
    if (form_ != Form::kNode) return link;
    if (link.event->node() != nullptr && link.event->node()->string_view() == lane_.node) {
      link.previous = link.event->previous_node();
      return link;
    }
    link.notice = link.record.notice(lane_.node);
    KUBUS_CHECK(link.notice);
    link.previous = link.notice->previous;
    return link;
  }

  void read(uint64_t revision, Link* link) const {
    auto record = decode_record(link->value.view());
    KUBUS_CHECK(record);
    link->record = *record;
    link->bytes = context_.tables.event_of(Revision(revision), link->value, *record, limit_);
    link->event = flatbuffers::GetRoot<wire::Event>(link->bytes.data());
  }

  // Returns false if the page is full and ends before this event.
  bool take(const Link& link) {
    if (bytes_ >= max_bytes_) return false;
    if (link.notice) {
      page_.events.emplace_back(
          build_notice(link.bytes.view(), link.notice->node, link.notice->previous));
    } else {
      page_.events.push_back(link.bytes);
    }
    bytes_ += page_.events.back().size();
    page_.complete_to = Revision(link.event->revision());
    return true;
  }

  void read_cluster(uint64_t after, uint64_t head) {
    Merged m = context_.tables.merged(Keyspace::kJournal, limit_);
    for (m.seek_from(revision_key(Revision(after + 1))); m.valid(); m.next()) {
      if (read_u64(m.key(), 0) > head) break;
      Link link;
      link.value = context_.tables.payload_of(m);
      read(read_u64(m.key(), 0), &link);
      if (!take(link)) return;
    }
    page_.complete_to = Revision(head);
  }

  void read_object(uint64_t after, uint64_t head) {
    std::string key = object_key(lane_.kind->number, lane_.ns, lane_.name);
    auto entry = context_.tables.entry(Keyspace::kObjects, key, limit_);
    if (!entry) entry = context_.tables.entry(Keyspace::kDead, key, limit_);
    KUBUS_CHECK(entry);
    Merged m = context_.tables.merged(Keyspace::kHistory, limit_);
    std::string prefix = with_u64({}, entry->oid);
    for (m.seek_from(history_key(entry->oid, Revision(after + 1))); m.at_prefix(prefix); m.next()) {
      if (read_u64(m.key(), 8) > head || !take(link_at(read_u64(m.key(), 8)))) return;
    }
  }

  // Reads a long lane from mark to mark.
  void read_marked(uint64_t after, uint64_t head) {
    std::string lane = key_of(lane_), prefix = lane + '\0';
    Merged marks = context_.tables.merged(Keyspace::kMarks, limit_);
    while (after < head) {
      marks.seek_from(mark_key(lane, Revision(after + 1)));
      uint64_t from = marks.at_prefix(prefix) ? read_u64(marks.key(), prefix.size()) : head;
      from = std::min(from, head);
      std::vector<Link> links;
      for (uint64_t at = from; at > after; at = links.back().previous) links.push_back(link_at(at));
      for (auto link = links.rbegin(); link != links.rend(); ++link) {
        if (!take(*link)) return;
      }
      after = from;
    }
    page_.complete_to = Revision(head);
  }

  const StateContext& context_;
  const Lane& lane_;
  Form form_;
  uint64_t limit_;
  size_t max_bytes_, bytes_ = 0;
  EventsPage page_;
};

}  // namespace

bool View::lies_far_behind(const Lane& lane, Revision after) const {
  if (after < compacted()) return false;
  Form form = form_of(lane);
  if (form == Form::kCluster) return changes_between(after, revision_) > kMarkEvery;
  if (form == Form::kObject) return false;
  std::string key = key_of(lane), prefix = key + '\0';
  Merged marks = context_->tables.merged(Keyspace::kMarks, limit_);
  marks.seek_from(mark_key(key, after.next()));
  if (!marks.at_prefix(prefix)) return false;
  marks.next();  // the events between two marks
  return marks.at_prefix(prefix);
}

Revision View::past_head(const Lane& lane) const {
  Form form = form_of(lane);
  if (form == Form::kCluster) return revision_;
  if (form != Form::kObject) {
    uint64_t head = context_->tables.lane(key_of(lane), limit_).revision;
    return Revision(Reader(*context_, lane, limit_, 0).last_before(revision_.value(), head));
  }
  HistoryPage page = history(*lane.kind, lane.ns, lane.name, Revision(), 1);
  if (page.events.empty()) return {};
  return Revision(flatbuffers::GetRoot<wire::Event>(page.events.front().data())->revision());
}

Revision View::head(const Lane& lane) const {
  if (past_) return past_head(lane);
  switch (form_of(lane)) {
    case Form::kCluster:
      return revision_;
    case Form::kObject: {
      std::string key = object_key(lane.kind->number, lane.ns, lane.name);
      auto entry = context_->tables.entry(Keyspace::kObjects, key, limit_);
      if (!entry) entry = context_->tables.entry(Keyspace::kDead, key, limit_);
      return entry ? Revision(entry->revision) : Revision();
    }
    default:
      return Revision(context_->tables.lane(key_of(lane), limit_).revision);
  }
}

Status View::check_followable(const Lane& lane, Revision after) const {
  if (after >= last_jump() || after < compacted()) return {};
  // Followers of one object start at its revision, which a new read wouldn't change.
  if (form_of(lane) == Form::kObject) {
    auto version = find_at(*lane.kind, lane.ns, lane.name, after);
    if (version && *version && version->revision == after) return {};
  }
  return Error(Code::kExpired, "revision " + std::to_string(after.value()) +
                                   " is from before the cluster was restored; list again");
}

Result<EventsPage> View::events_after(const Lane& lane, Revision after, size_t max_bytes) const {
  if (after < compacted()) return readable_at(after).error();
  // Clients ask for the bounds of the history with a revision that no store reaches.
  if (after > revision_ && after.value() < UINT64_MAX >> 1) {
    return Error(Code::kExpired, "revision " + std::to_string(after.value()) +
                                     " is ahead of the store, which is at " +
                                     std::to_string(revision_.value()) +
                                     ": it is in the future, or the cluster was restored to an "
                                     "earlier state; list again");
  }
  return Reader(*context_, lane, limit_, max_bytes).run(after.value(), head(lane).value());
}

}  // namespace kubus::store
