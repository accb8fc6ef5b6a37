#include "services/store/state/opening.h"

#include <fmt/format.h>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "services/store/state/custom_kinds.h"
#include "services/store/state/journaled.h"
#include "services/store/state/re_encrypter.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {
namespace {

std::string random_id(bus::Random& random) {
  const uint64_t low = random.next(), high = random.next();
  return fmt::format("{:016x}{:016x}", high, low);
}

class Opening {
 public:
  Opening(StateContext& context, Applier& applier) : context_(context), applier_(applier) {}

  Status prepare_tables() {
    Tables& tables = context_.tables;
    if (Status s = tables.load(*context_.engine); !s.ok()) return s;
    if (!tables.snapshot().get(Keyspace::kMeta, as_bytes(kMetaFormat))) {
      if (Status s = create_tables(); !s.ok()) return s;
    }
    return check_tables();
  }

  Status recover_journal() {
    const Applied& applied = context_.tables.applied();
    context_.latest = {0, Revision(applied.revision), applied.time_ns};
    context_.chain = applied.chain;
    const Snapshot& tables = context_.tables.snapshot();
    context_.jumps.load(tables, context_.tables.compacted().revision, applied.revision);
    read_jump_request();
    auto durable =
        context_.journal->recover(context_.latest.revision, applied.chain,
                                  [this](const JournalEntry& e) { return recover_batch(e); });
    if (!durable.ok()) return durable.error();
    KUBUS_CHECK(durable->size() == batches_.size());
    for (size_t i = 0; i < batches_.size(); ++i) {
      batches_[i]->chain = context_.chain = (*durable)[i].chain;
      applier_.count_bytes(static_cast<int64_t>(batches_[i]->bytes));
      applier_.add(std::move(batches_[i]));
    }
    context_.committed = context_.latest;
    return {};
  }

  // Raises the format number, because older programs can't read data written from now on.
  Status upgrade_format() {
    if (format_ >= kStateFormat) return {};
    Status s = upgrade_tables(*context_.engine, context_.latest.revision);
    return s.ok() ? context_.tables.load(*context_.engine) : s;
  }

  // Clients may have seen the revisions of the missing batches. After a restore there is no journal
  // either, but a jump is due already.
  Status jump_if_journal_is_lost() {
    if (!context_.journal->lacks_end() || context_.must_jump()) return {};
    context_.ports.log.error(
        fmt::format("the newest journal segment is missing: changes after revision {} may be lost; "
                    "revisions continue at a higher number",
                    context_.latest.revision.value()));
    context_.stats.lost_journal = true;
    Status s = request_jump(*context_.engine, context_.ports.clock.wall_ns());
    if (s) s = context_.tables.load(*context_.engine);
    if (s) read_jump_request();
    return s;
  }

  void remember_requests(RequestMemory* requests) const;

 private:
  void read_jump_request() {
    if (auto due = context_.tables.snapshot().get(Keyspace::kMeta, as_bytes(kMetaJumpDue)))
      context_.jump_due = as_text(*due);
  }

  Status create_tables() {
    std::string format = encode_format(kStateFormat), none = encode(Applied()),
                id = context_.options.cluster_id;
    if (id.empty()) id = random_id(context_.ports.random);
    std::vector<Put> puts = {{Keyspace::kMeta, false, as_bytes(kMetaFormat), as_bytes(format)},
                             {Keyspace::kMeta, false, as_bytes(kMetaCluster), as_bytes(id)},
                             {Keyspace::kMeta, false, as_bytes(kMetaApplied), as_bytes(none)},
                             {Keyspace::kMeta, false, as_bytes(kMetaCompacted), as_bytes(none)}};
    Status s = context_.engine->write(puts);
    return s.ok() ? context_.tables.load(*context_.engine) : s;
  }

  Status check_tables() {
    const Snapshot& tables = context_.tables.snapshot();
    format_ = format_in(tables);
    if (format_ == 0 || format_ > kNewestFormat) {
      return Error(Code::kInvalid, "the store has format " + std::to_string(format_) +
                                       "; this program reads formats up to " +
                                       std::to_string(kNewestFormat));
    }
    auto cluster = tables.get(Keyspace::kMeta, as_bytes(kMetaCluster));
    const std::string& expected = context_.options.cluster_id;
    context_.cluster_id = cluster ? as_text(*cluster) : std::string_view();
    if (!expected.empty() && expected != context_.cluster_id) {
      return Error(Code::kConflict, "the store belongs to cluster \"" + context_.cluster_id +
                                        "\", not \"" + expected + "\"");
    }
    return {};
  }

  // Adds the batch to the overlay. Returns the parts that the hash chain covers.
  Result<std::vector<ByteView>> recover_batch(const JournalEntry& entry) {
    auto batch = add_journaled(&context_.tables.overlay(), &context_.latest, entry);
    if (!batch) return batch.error();
    return chained_records(*batches_.emplace_back(*std::move(batch)));
  }

  StateContext& context_;
  Applier& applier_;
  uint32_t format_ = 0;
  std::vector<std::shared_ptr<Batch>> batches_;  // recovered
};

void Opening::remember_requests(RequestMemory* requests) const {
  struct Past {
    std::string request;
    Revision revision;
    int64_t time_ns;
  };
  std::vector<Past> past;
  const StateOptions& options = context_.options;
  const Tables& tables = context_.tables;
  uint64_t limit = context_.committed.number;
  const int64_t now_ns = context_.ports.clock.now().ns, keep_ns = options.remember_requests.count();
  int64_t later_ns = context_.ports.clock.wall_ns(), age_ns = 0;
  Merged at = tables.merged(Keyspace::kJournal, limit);
  for (at.seek_below(revision_key(context_.latest.revision.next())); at.valid(); at.prev()) {
    auto record = decode_record(at.value());
    if (!record || past.size() >= options.remember_requests_max) break;
    Payload bytes =
        tables.event_of(Revision(read_u64(at.key(), 0)), tables.payload_of(at), *record, limit);
    const auto* event = flatbuffers::GetRoot<wire::Event>(bytes.data());
    // A long step between two times may be a jump of the clock, so it counts only in part.
    age_ns += std::clamp<int64_t>(later_ns - event->time(), 0, keep_ns / 3);
    later_ns = event->time();
    if (age_ns > keep_ns) break;
    if (event->actor() == nullptr || event->request_id() == nullptr) continue;
    past.push_back(
        {RequestMemory::key_of(event->actor()->string_view(), event->request_id()->string_view()),
         Revision(event->revision()), now_ns - age_ns});
  }
  for (auto p = past.rbegin(); p != past.rend(); ++p)
    requests->add(p->request, p->revision, p->time_ns, true);
}

}  // namespace

Status open_disks(StateContext* context, Applier* applier, RequestMemory* requests) {
  Opening opening(*context, *applier);
  if (Status s = opening.prepare_tables(); !s.ok()) return s;
  if (Status s = load_keys(context); !s.ok()) return s;
  if (Status s = opening.recover_journal(); !s.ok()) return s;
  if (Status s = opening.upgrade_format(); !s.ok()) return s;
  if (Status s = opening.jump_if_journal_is_lost(); !s.ok()) return s;
  if (Status s = learn_all_kinds(context->committed_view(), context->ports.kinds); !s) return s;
  context->usage = context->engine->usage();
  opening.remember_requests(requests);
  return {};
}

}  // namespace kubus::store
