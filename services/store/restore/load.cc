#include "services/store/restore/load.h"

#include <algorithm>
#include <vector>

#include "bus/host/work_loop.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/secrets/seal.h"
#include "services/history/records/file/tracker.h"
#include "services/store/state/overlay.h"

namespace kubus::store {
namespace {

constexpr int kThreads = 2;
constexpr size_t kShards = 2;  // by object, because deltas need its earlier versions
constexpr size_t kInFlight = 6;
constexpr size_t kAhead = 8;                     // records whose bases are prefetched together
constexpr uint64_t kProgressInterval = 250'000;  // records

struct Item {
  archive::Entry entry;
  Loader::Seen seen;
  archive::Digests digests;
  Buffer secret;
};

struct LoadBatch {
  Payload block;
  std::vector<Item> items;
  std::vector<archive::Entry> old_changes;
  Arena facts[kShards];  // texts of events
  size_t waiting = kShards;
  Status of_shard[kShards];
  Status status;
  bool last = false;
};

// Copies what is needed of an event into `arena`: the event itself is overwritten by the next one.
EventFacts kept_facts(EventFacts facts, Arena* arena) {
  size_t causes = facts.causes.size_bytes();
  std::string_view node = facts.node.value_or("");
  uint8_t* at = arena->allocate(causes + facts.ns.size() + facts.name.size() + node.size());
  std::copy_n(reinterpret_cast<const uint8_t*>(facts.causes.data()), causes, at);
  facts.causes = {reinterpret_cast<const uint64_t*>(at), facts.causes.size()};
  at += causes;
  auto keep = [&at](std::string_view text) {
    std::string_view kept(reinterpret_cast<const char*>(at), text.size());
    at = std::copy(text.begin(), text.end(), at);
    return kept;
  };
  facts.ns = keep(facts.ns);
  facts.name = keep(facts.name);
  if (facts.node) facts.node = keep(node);
  return facts;
}

class Load {
 public:
  Load(std::string file, Engine* engine, LoadOptions options)
      : file_(std::move(file)), engine_(engine), options_(std::move(options)) {}

  Result<Loaded> run() {
    auto reader = archive::FileReader::open(file_);
    if (!reader) return reader.error();
    reader_ = *std::move(reader);
    out_.header = reader_->header();
    if (!out_.header.ns.empty()) {
      return Error(Code::kInvalid, file_ + " has only the namespace " + out_.header.ns +
                                       ", so it can be read with --file, but not restored");
    }
    if (Status s = check_point(); !s) return s.error();
    Applied horizon{out_.header.base.value(), 0, out_.header.chain};
    chain_ = chain_at_end_ = out_.header.chain;
    loader_.emplace(*engine_, *options_.kinds, out_.header.cluster, horizon, options_.indexed_of);
    if (out_.header.old_changes) loader_->expect_old_changes();
    bus::WorkLoop loop(kThreads);
    workers_ = &loop.workers();
    for (size_t i = 0; i < kInFlight; ++i) read_next();
    loop.run_until([&] { return in_flight_ == 0; });
    if (!status_) return status_.error();
    for (archive::Unpacker& unpacker : unpackers_) unpacker = {};
    return finish([&](const Loader::Jobs& jobs) { run_all(loop, jobs); });
  }

 private:
  using Shared = std::shared_ptr<LoadBatch>;

  Status check_point() const {
    uint64_t to = options_.to_revision;
    if (to != 0 && to < out_.header.base.value()) {
      return Error(Code::kExpired, file_ + ": revision " + std::to_string(to) +
                                       " had been compacted when it was created; it starts at " +
                                       std::to_string(out_.header.base.value()));
    }
    if (to <= out_.header.to.value()) return {};
    return Error(Code::kBadRequest, file_ + ": revision " + std::to_string(to) +
                                        " is after its last, " +
                                        std::to_string(out_.header.to.value()));
  }

  void read_next() {
    if (over_ || !status_) return;
    ++in_flight_;
    auto batch = std::make_shared<LoadBatch>();
    workers_->run(
        "read", [this, batch] { read(batch.get()); }, lifetime_.bind([this, batch] {
          over_ |= batch->last;
          for (size_t s = 0; s < kShards; ++s) share_out(batch, s);
        }));
  }
  void share_out(const Shared& batch, size_t shard) {
    workers_->run(
        shard == 0 ? "unpack 0" : "unpack 1",
        [this, batch, shard] {
          if (batch->status) batch->of_shard[shard] = unpack(batch.get(), shard);
        },
        lifetime_.bind([this, batch] {
          if (--batch->waiting > 0) return;
          workers_->run(
              "load", [this, batch] { load(batch.get()); },
              lifetime_.bind([this, batch] { on_loaded(batch); }));
        }));
  }
  void on_loaded(const Shared& batch) {
    --in_flight_;
    if (status_ && !batch->status) status_ = batch->status;
    unreported_ += batch->items.size();
    if (options_.progress && unreported_ >= kProgressInterval) {
      unreported_ = 0;
      options_.progress(Revision(batch->items.back().entry.revision), out_.header.to);
    }
    read_next();
  }

  static void run_all(bus::WorkLoop& loop, const Loader::Jobs& jobs) {
    size_t left = jobs.size();
    for (size_t i = 0; i < jobs.size(); ++i)
      loop.workers().run("finish " + std::to_string(i), jobs[i], [&left] { --left; });
    loop.run_until([&left] { return left == 0; });
  }

  Error bad(uint64_t revision, const char* what) const {
    return Error(Code::kInvalid, file_ + ": revision " + std::to_string(revision) + ": " + what);
  }
  Status in_file(const Status& s) const {
    return s ? s : Status(Error(s.error().code, file_ + ": " + s.error().message));
  }

  // ---- on workers ----

  void read(LoadBatch* batch) {
    if (ended_) return;
    auto block = reader_->next();
    if (!block) {
      batch->status = block.error();
      ended_ = true;
      return;
    }
    batch->last = ended_ = block->empty();
    batch->block = *std::move(block);
    archive::Entries entries(batch->block.view());
    while (auto entry = entries.next()) {
      if (entry->what == archive::Entry::Secret::kAttachment) continue;
      if (!entry->is_record()) {
        batch->old_changes.push_back(*entry);
        continue;
      }
      Item& item = batch->items.emplace_back();
      item.entry = *entry;
      auto record = decode_record(entry->record);
      if (record) item.seen = {entry->revision, entry->record, *record, {}, {}};
      if (record) continue;
      batch->status = bad(entry->revision, "a record in an unknown format");
      ended_ = true;
      return;
    }
  }

  Status unpack(LoadBatch* batch, size_t shard) {
    std::vector<Item*> items;
    std::vector<const RecordHeader*> headers;
    for (Item& item : batch->items) {
      if (item.seen.record.header.oid % kShards != shard) continue;
      items.push_back(&item);
      headers.push_back(&item.seen.record.header);
    }
    for (size_t i = 0; i < items.size(); ++i) {
      if (i % kAhead == 0)
        unpackers_[shard].expect(std::span(headers).subspan(i, std::min(kAhead, items.size() - i)));
      if (Status s = unpack(items[i], shard, &batch->facts[shard]); !s) return s;
    }
    return {};
  }

  Status unpack(Item* item, size_t shard, Arena* facts) {
    const Record& record = item->seen.record;
    uint64_t revision = item->entry.revision;
    auto bytes = unpackers_[shard].take(revision, record);
    if (!bytes) return bad(revision, "its base is missing or does not match");
    auto event = sound_event(revision, record, *bytes, *options_.kinds);
    if (!event) return in_file(event.error());
    item->digests.event = archive::event_digest(record, *bytes);
    if (!item->digests.take_secret(item->entry))
      return bad(revision, "a malformed digest of a confidential body");
    item->seen.event = kept_facts(facts_of(**event), facts);
    // The hash chain covers only the commitment, so it still verifies without the body.
    auto sealed = secrets::header_of(item->entry.secret);
    if (options_.has_key && sealed && sealed->key_id != 0 && !options_.has_key(sealed->key_id)) {
      item->entry.what = archive::Entry::Secret::kDigest;
      item->entry.secret = item->entry.secret.subspan(offsetof(secrets::SealedHeader, commitment),
                                                      sealed->commitment.size());
    }
    item->secret = kept_secret(item->entry, **event);
    item->seen.secret = item->secret;
    return {};
  }

  void load(LoadBatch* batch) {
    for (const Status& s : batch->of_shard) {
      if (batch->status && !s) batch->status = s;
    }
    for (size_t i = 0; i < batch->items.size(); ++i) {
      if (!batch->status || failed_) break;
      if (i % kAhead == 0) {
        for (size_t next = i; next < std::min(i + kAhead, batch->items.size()); ++next)
          loader_->expect(batch->items[next].seen);
      }
      const Item& item = batch->items[i];
      batch->status = take(item, batch->block);
    }
    for (const archive::Entry& entry : batch->old_changes) {
      if (batch->status && !failed_) batch->status = in_file(loader_->add_old_change(entry));
    }
    failed_ |= !batch->status.ok();
  }

  Status take(const Item& item, const Payload& block) {
    uint64_t revision = item.entry.revision;
    bool above = revision > out_.header.base.value();
    if (above) chain_ = item.digests.after(chain_);
    bool behind = (options_.to_revision != 0 && revision > options_.to_revision) ||
                  (options_.to_time_ns != 0 && item.seen.event.time_ns > options_.to_time_ns);
    if (behind && !above)
      return Error(
          Code::kExpired,
          file_ + ": that part of the history had been compacted when the file was created");
    if (behind) {
      if (first_skipped_ == 0) first_skipped_ = revision;
      return {};
    }
    if (first_skipped_ != 0) {
      return Error(Code::kBadRequest,
                   file_ + ": that time is passed at revision " + std::to_string(first_skipped_) +
                       ", but the clock was set back before revision " + std::to_string(revision) +
                       "; give a revision instead of a time");
    }
    chain_at_end_ = chain_;
    ++out_.records;
    if (item.entry.what == archive::Entry::Secret::kDigest) ++out_.left_out;
    if (item.entry.what == archive::Entry::Secret::kBody) {
      auto sealed = secrets::header_of(item.entry.secret);
      if (sealed && sealed->key_id != 0) out_.keys.insert(sealed->key_id);
    }
    return in_file(loader_->add(item.seen, block));
  }

  Result<Loaded> finish(const Loader::RunAll& run_all) {
    if (chain_ != reader_->trailer().chain) {
      return Error(Code::kInvalid, file_ + ": the chain hash differs: a record was altered");
    }
    if (options_.to_revision > std::max(loader_->last(), out_.header.base.value())) {
      return Error(Code::kBadRequest,
                   file_ + ": revision " + std::to_string(options_.to_revision) +
                       " is not in its history: an earlier restore has undone it");
    }
    if (Status s = loader_->finish(chain_at_end_, run_all, options_.jump_at_ns); !s)
      return s.error();
    out_.last = std::max(Revision(loader_->last()), out_.header.base);
    out_.time_ns = loader_->last_time_ns();
    out_.lost = loader_->lost();
    if (options_.to_time_ns != 0 && out_.records == 0)
      return Error(Code::kBadRequest, file_ + ": the history doesn't go back that far");
    return out_;
  }

  std::string file_;
  Engine* engine_;
  LoadOptions options_;
  bus::Workers* workers_ = nullptr;
  std::unique_ptr<archive::FileReader> reader_;
  std::optional<Loader> loader_;
  archive::Unpacker unpackers_[kShards];
  Loaded out_;
  Chain chain_{}, chain_at_end_{};
  uint64_t first_skipped_ = 0;
  bool ended_ = false;   // everything was read
  bool failed_ = false;  // after an error, nothing more is loaded
  // Used by the caller's thread.
  size_t in_flight_ = 0;
  uint64_t unreported_ = 0;
  bool over_ = false;
  Status status_;
  Lifetime lifetime_;
};

}  // namespace

Result<Loaded> load_archive(const std::string& file, Engine* engine, LoadOptions options) {
  return Load(file, engine, std::move(options)).run();
}

}  // namespace kubus::store
