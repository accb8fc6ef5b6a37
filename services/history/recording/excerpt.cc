#include "services/history/recording/excerpt.h"

#include <algorithm>
#include <set>

#include "bus/jumps.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/redaction/masking.h"
#include "services/history/replay/lane_source.h"

namespace kubus::recording {
namespace {

using schema::KindInfo;

// The annotation of a client's last apply repeats the values.
Result<Buffer> public_part_of(const Object& confidential) {
  boost::json::value metadata =
      codec::part_to_value(confidential.kind(), confidential.bytes(), "metadata");
  for (const char* field : {"annotations", "managedFields"}) metadata.as_object().erase(field);
  return codec::from_value(confidential.kind(), boost::json::object{{"metadata", metadata}},
                           nullptr);
}

// Returns an event that creates the object at its own revision.
Result<Buffer> first_event_of(const Object& object, int64_t time_ns) {
  const KindInfo& kind = object.kind();
  auto shown = kind.confidential ? public_part_of(object)
                                 : Buffer(object.bytes().begin(), object.bytes().end());
  if (!shown) return shown;
  flatbuffers::FlatBufferBuilder b;
  b.ForceVectorAlignment(shown->size(), 1, sizeof(uint64_t));
  const auto bytes = b.CreateVector(*shown);
  const auto group = b.CreateString(kind.group), resource = b.CreateString(kind.resource),
             ns = b.CreateString(object.ns()), name = b.CreateString(object.name()),
             uid = b.CreateString(object.uid()), kind_name = b.CreateString(kind.kind),
             version = b.CreateString(kind.version);
  const std::string on_node =
      kind.builtin_resource() == "pods" ? object.field("spec.nodeName").value_or("") : "";
  const auto node = b.CreateString(on_node);
  wire::EventBuilder event(b);
  event.add_revision(object.revision().value());
  event.add_time(time_ns);
  event.add_group(group);
  event.add_resource(resource);
  event.add_namespace_(ns);
  event.add_name(name);
  event.add_uid(uid);
  kind.confidential ? event.add_metadata(bytes) : event.add_object(bytes);
  if (!on_node.empty()) event.add_node(node);
  if (kind.custom) {
    event.add_kind_number(kind.number);
    event.add_kind(kind_name);
    event.add_kind_version(version);
  }
  b.Finish(event.Finish());
  return Buffer(b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize());
}

class ExcerptWriter {
 public:
  ExcerptWriter(inquiry::Source& source, const ExcerptOptions& options,
                const store::Masking& masking)
      : source_(source), options_(options), header_(options.header), masking_(masking) {}

  Result<Excerpt> run() {
    const auto history = inquiry::history_range(source_);
    if (!history) return history.error();
    header_.base =
        std::max(history->oldest, Revision(std::max<uint64_t>(header_.from.value(), 1) - 1));
    if (!header_.to) header_.to = history->newest;
    header_.redacted = !masking_.empty();
    if (Status s = read_all_kinds(); !s) return s.error();
    auto file = archive::FileWriter::create(options_.path, header_);
    if (!file) return file.error();
    file_ = *std::move(file);
    Status s = write_base();
    if (s) s = write_events();
    if (s && !has_namespace_)
      s = Error(Code::kNotFound, "the namespace " + header_.ns + " had no objects in that range");
    if (s) s = file_->add(block_);
    if (s) s = file_->attach(options_.attachments);
    if (s) s = file_->finish({records_, std::max(last_, header_.base)});
    if (!s) return s.error();
    return Excerpt{records_, header_.base, header_.to};
  }

 private:
  Status read_all_kinds() {
    const schema::Registry& kinds = source_.kinds();
    std::set<const KindInfo*> all{&custom_kinds()};
    for (const KindInfo* kind : kinds.kinds()) {
      if (kind->stored && &kinds.storage_version(*kind) == kind) all.insert(kind);
    }
    for (const KindInfo* kind : kinds.removed()) all.insert(kind);
    bool reads_namespace = false;
    for (const KindInfo* kind : all) {
      const Status s = read_base({kind, kind->namespaced ? header_.ns : "", {}});
      if (!s && s.error().code != Code::kForbidden && s.error().code != Code::kNotFound) return s;
      if (s) header_.resources.insert(kind->qualified_resource());
      reads_namespace |= s && kind->namespaced;
    }
    if (!reads_namespace)
      return Error(Code::kForbidden, "you may read nothing in the namespace " + header_.ns);
    // A role in a namespace can permit reading only that one.
    const Status own = read_base({&schema::builtin_kind("", "namespaces"), "", {header_.ns}});
    return own || own.error().code == Code::kForbidden ? Status() : own;
  }

  // The first list fails if any of its objects was pruned. The second has those that never changed.
  Status read_base(const inquiry::Selection& some) {
    const bus::LaneId lane{some.kind->group, some.kind->resource, some.ns,
                           some.names.empty() ? "" : some.names[0]};
    if (auto watched = source_.call(replay::history_request(lane, Revision(UINT64_MAX))); !watched)
      return watched.error();
    for (const Revision at : {header_.base, header_.to}) {
      if (!at) continue;
      // Everybody may read the table of kinds, but only as it is now.
      auto objects = inquiry::read_objects(source_, some, "", "",
                                           some.kind == &custom_kinds() ? Revision() : at);
      if (!objects &&
          (objects.error().code == Code::kNotFound || objects.error().code == Code::kExpired))
        continue;
      if (!objects) return objects.error();
      for (const Object& object : *objects) {
        if (object.revision() <= header_.base) base_.emplace(object.revision(), object);
      }
    }
    return {};
  }

  Status write_base() {
    last_ = header_.base;
    const auto time = base_.empty() ? Result<int64_t>(0) : inquiry::time_of(source_, last_);
    if (!time) return time.error();
    for (const auto& [revision, object] : base_) {
      const auto event = first_event_of(object, *time);
      if (Status s = event ? write(object.kind(), revision, *event) : event.error(); !s) return s;
    }
    return {};
  }

  Status write_events() {
    auto take = [&](const kit::EventView& event) -> Status {
      const KindInfo* kind = event.kind();
      if (kind == nullptr || !header_.has(kind->qualified_resource(), text_of(event->namespace_()),
                                          text_of(event->name())))
        return {};
      if (Status s = skip_to(event.revision()); !s) return s;
      last_ = event.revision();
      return write(*kind, event.revision(), event.payload().view());
    };
    const Status s = inquiry::each_event(source_, {"", "", "*"}, {header_.base, header_.to}, take,
                                         /*with_objects=*/true);
    return s ? skip_to(header_.to) : s;
  }

  Status skip_to(Revision next) {
    skipped_ += archive::revisions_to_fill(last_.value(), next.value());
    if (skipped_ <= archive::kMaxFilledRevisions) return {};
    return Error(Code::kBadRequest,
                 "the cluster has made too many changes in that range; add a later --from");
  }

  Status write(const KindInfo& kind, Revision revision, ByteView event) {
    constexpr size_t kBlockBytes = 4 << 20;
    const auto masked = masking_.mask(kind.number, event);
    if (!masked) return masked.error();
    archive::Entry entry{
        revision.value(), *masked ? ByteView(**masked) : event, archive::Entry::Secret::kEvent, {}};
    if (const auto body = options_.disclosed.find(revision.value());
        body != options_.disclosed.end())
      entry.secret = body->second;
    archive::append_entry(&block_, entry);
    ++records_;
    has_namespace_ |= kind.namespaced;
    return block_.size() < kBlockBytes ? Status() : file_->add(std::exchange(block_, {}));
  }

  inquiry::Source& source_;
  const ExcerptOptions& options_;
  archive::FileHeader header_;
  const store::Masking& masking_;
  std::map<Revision, Object> base_;
  std::unique_ptr<archive::FileWriter> file_;
  Buffer block_;
  Revision last_;
  uint64_t records_ = 0, skipped_ = 0;
  bool has_namespace_ = false;
};

}  // namespace

Result<Excerpt> write_excerpt(inquiry::Source& source, const ExcerptOptions& options) {
  constexpr int kTries = 3;
  const auto masking = store::Masking::of(options.masked, source.kinds());
  if (!masking) return masking.error();
  for (int tries = 1;; ++tries) {
    auto written = ExcerptWriter(source, options, *masking).run();
    // The store may have compacted the start of the history meanwhile.
    if (written || written.error().code != Code::kExpired || tries == kTries) return written;
  }
}

}  // namespace kubus::recording
