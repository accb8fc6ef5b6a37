// A state needs a record for each revision, and each record names the one before it in its lanes.
// The file has only some events, whose links lead to those that it lacks. So they are linked anew.
#include "services/store/restore/excerpt.h"

#include <map>

#include "bus/jumps.h"
#include "bus/kit/feed.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/secrets/seal.h"
#include "services/history/redaction/purged_event.h"
#include "services/store/state/batch.h"
#include "services/store/state/clock_resets.h"
#include "services/store/state/event_builder.h"
#include "services/store/state/loader.h"

namespace kubus::store {
namespace {

class ExcerptLoader {
 public:
  ExcerptLoader(const archive::FileHeader& header, Engine* engine, const schema::Registry& kinds)
      : kinds_(kinds),
        base_(header.base.value()),
        last_(base_),
        loader_(*engine, kinds, header.cluster, {base_, 0, {}}) {}

  Status add(const archive::Entry& entry) {
    const auto event = kit::EventView::from(Payload::copy_of(entry.record), kinds_);
    if (!event || event->kind() == nullptr || event->revision().value() != entry.revision)
      return Error(Code::kInvalid, "revision " + std::to_string(entry.revision) + " is malformed");
    if (time_ns_ == 0) time_ns_ = (*event)->time();
    if (Status s = fill_before(entry.revision); !s) return s;
    // The events that are missing may have made up for most of a step of the clock.
    if ((*event)->time() < time_ns_ - kMaxClockWaitNs || (*event)->time() > time_ns_)
      time_ns_ = (*event)->time();
    return link(*event->kind(), event->event(), entry.secret);
  }

  Status finish(uint64_t to) {
    const Status s = fill_before(to + 1);
    return s ? loader_.finish({}) : s;
  }

 private:
  struct Name {
    uint64_t oid = 0, revision = 0;
    bool exists = false;
  };
  struct LaneEnd {
    uint64_t revision = 0, events = 0;
  };

  Status fill_before(uint64_t next) {
    static const schema::KindInfo& kLeases = schema::builtin_kind("coordination.k8s.io", "leases");
    static const Buffer kLease = *codec::from_json(
        kLeases, R"({"metadata":{"namespace":"-","name":"not-exported"}})", nullptr);
    const uint64_t count = archive::revisions_to_fill(last_, next);
    if ((filled_ += count) > archive::kMaxFilledRevisions)
      return Error(Code::kInvalid, "too many revisions are missing");
    Change change;
    change.kind = &kLeases;
    change.ns = "-";
    change.name = "not-exported";
    change.object = kLease;
    flatbuffers::FlatBufferBuilder builder;
    for (uint64_t revision = next - count; revision < next; ++revision) {
      const ByteView event = build_event(&builder, change, {"export", "", "", {}}, {revision});
      if (Status s = link(kLeases, *flatbuffers::GetRoot<wire::Event>(event.data()), {}); !s)
        return s;
    }
    return {};
  }

  Status link(const schema::KindInfo& kind, const wire::Event& event, ByteView body) {
    const uint64_t revision = event.revision();
    const std::string_view ns = text_of(event.namespace_());
    Name& name = names_[object_key(kind.number, ns, text_of(event.name()))];
    // The file lacks the earlier versions of an object if they were pruned.
    const bool deletes = event.type() == wire::EventType::Deleted;
    if (!name.exists && deletes) return {};
    Relinked place{.type = name.exists ? event.type() : wire::EventType::Added,
                   .time_ns = time_ns_,
                   .object = name.revision};
    name = {name.oid == 0 ? revision : name.oid, revision, !deletes};
    last_ = std::max(last_, revision);

    RecordHeader header{
        .type = static_cast<uint8_t>(place.type), .kind = kind.number, .oid = name.oid};
    auto ride = [&](const std::string& lane, uint8_t mark) {
      LaneEnd& end = lanes_[lane];
      if (++end.events % kMarkEvery == 0 && revision > base_) header.marks |= mark;
      return std::exchange(end.revision, revision);
    };
    place.resource = ride(resource_lane(kind.number), RecordHeader::kMarkResource);
    if (!ns.empty()) place.ns = ride(namespace_lane(kind.number, ns), RecordHeader::kMarkNamespace);
    if (event.node() != nullptr)
      place.node = ride(node_lane(text_of(event.node())), RecordHeader::kMarkNode);
    const Buffer bytes = build_relinked(event, place);

    archive::Entry entry{revision, {}, archive::Entry::Secret::kNone, {}};
    const Buffer secret = body.empty() ? Buffer(sizeof(Chain)) : secrets::stand_in({}, body);
    if (kind.confidential) {
      header.flags = RecordHeader::kSecret;
      entry.what = body.empty() ? archive::Entry::Secret::kDigest : archive::Entry::Secret::kBody;
      entry.secret = secret;
    }
    const archive::Digest unknown{};
    const std::string record =
        archive::encode_record(header, bytes, {}, event.purged() != nullptr ? &unknown : nullptr);
    entry.record = as_bytes(record);
    return loader_.add(entry, bytes);
  }

  const schema::Registry& kinds_;
  uint64_t base_, last_, filled_ = 0;
  int64_t time_ns_ = 0;
  Loader loader_;
  std::map<std::string, Name> names_;
  std::map<std::string, LaneEnd> lanes_;
};

}  // namespace

Status load_excerpt(archive::FileReader& file, Engine* engine, const schema::Registry& kinds) {
  ExcerptLoader loader(file.header(), engine, kinds);
  while (true) {
    const auto block = file.next();
    if (!block) return block.error();
    if (block->empty()) return loader.finish(file.header().to.value());
    archive::Entries entries(block->view());
    while (const auto entry = entries.next()) {
      if (entry->what != archive::Entry::Secret::kEvent) continue;
      if (Status s = loader.add(*entry); !s) return s;
    }
  }
}

}  // namespace kubus::store
