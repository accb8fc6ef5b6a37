#include "services/history/records/fetch/fetch.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/secrets/seal.h"
#include "services/history/records/file/tracker.h"
#include "services/history/records/file/trimmer.h"

namespace kubus::archive {
namespace {

constexpr int kTries = 3;
constexpr size_t kBlock = 1 << 20;
constexpr uint64_t kProgressInterval = 100'000;  // records

Hash hash_in(const flatbuffers::Vector<uint8_t>* bytes) {
  Hash out{};
  if (bytes != nullptr && bytes->size() == out.size())
    std::memcpy(out.data(), bytes->data(), out.size());
  return out;
}

std::string token_in(const wire::Outcome& outcome) {
  return outcome.continue_token() ? outcome.continue_token()->str() : "";
}

Error broken(uint64_t revision, const char* what) {
  return Error(Code::kInternal, "revision " + std::to_string(revision) + ": " + what);
}

}  // namespace

// Fails with kConflict if the store compacted unread history meanwhile.
class Fetch::Attempt {
 public:
  Attempt(const FetchOptions& options, kit::Client& client, int64_t time_ns, Done done)
      : options_(options), client_(client), done_(std::move(done)) {
    header_.time_ns = time_ns;
    ask("");
  }

 private:
  void ask(const std::string& token) {
    wire::RequestT request;
    request.source = options_.source;
    auto op = std::make_unique<wire::OperationT>();
    op->verb = wire::Verb::Archive;
    op->revision = (header_.to ? header_.to : options_.to).value();
    op->force = true;
    op->backward = reads_old_;
    if (reads_old_) op->revision = oldest_.value();
    op->with_secrets = options_.with_secrets;
    op->paths = options_.paths;
    op->max_bytes = options_.page_bytes;
    op->continue_token = token;
    request.operations.push_back(std::move(op));
    client_.call(std::move(request), lifetime_.bind([this](const Result<kit::Answer>& answer) {
      Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
      if (s) s = chain_ ? take(answer->outcome()) : begin(answer->outcome());
      if (!s) return end(s.error());
      std::string next = token_in(answer->outcome());
      next.empty() ? finish() : ask(next);
    }));
  }

  Status begin(const wire::Outcome& outcome) {
    header_.cluster = client_.options().cluster.value();
    oldest_ = Revision(outcome.oldest());
    header_.base = out_.base =
        std::max(oldest_, options_.from ? Revision(options_.from.value() - 1) : Revision());
    header_.to = Revision(outcome.revision());
    header_.from = options_.from;
    header_.chain = hash_in(outcome.chain());
    header_.with_secrets = options_.with_secrets;
    header_.old_changes = outcome.count() != 0;
    if (const auto* marks = outcome.archive()) purge_marks_.assign(marks->begin(), marks->end());
    header_.with_attachments = options_.attachments.has_value();
    header_.redacted = !options_.paths.empty();
    if (header_.to < oldest_) {
      return Error(Code::kExpired, "revision " + std::to_string(header_.to.value()) +
                                       " has been compacted; the oldest is " +
                                       std::to_string(oldest_.value()));
    }
    chain_ = std::make_unique<ChainTracker>(oldest_, header_.chain);
    return header_.base > oldest_ ? Status() : begin_file();
  }

  // Starts the file with the objects that exist at the base.
  Status begin_file() {
    header_.chain = chain_->chain();
    auto writer = options_.create(header_);
    if (!writer) return writer.error();
    writer_ = *std::move(writer);
    out_.records += trimmer_.count();
    Status given = trimmer_.give(kBlock, [this](ByteView block) { return write(block); });
    trimmer_ = {};
    return given;
  }

  Status take(const wire::Outcome& outcome) {
    const auto* bytes = outcome.archive();
    ByteView view = bytes ? ByteView(bytes->data(), bytes->size()) : ByteView();
    if (reads_old_ && Revision(outcome.oldest()) >= oldest_) return writer_->add(view);
    if (Revision(outcome.oldest()) != oldest_ || header_.old_changes != (outcome.count() != 0))
      return Error(Code::kConflict, "compacted");
    Entries entries(view);
    size_t begun = 0, at = 0;  // the part of the page that belongs to the file
    while (auto entry = entries.next()) {
      if (!writer_ && entry->revision > header_.base.value()) {
        header_.base = out_.base = Revision(entry->revision - 1);  // later, if a jump follows
        if (Status s = begin_file(); !s) return s;
      }
      if (!chain_->add(*entry)) return broken(entry->revision, "a record in an unknown format");
      out_.last = Revision(entry->revision);
      ++unreported_;
      at = entries.offset();
      if (writer_) ++out_.records;
      if (writer_) continue;
      trimmer_.take(*entry, *decode_record(entry->record), chain_->event());
      begun = at;
    }
    if (entries.bad()) return broken(out_.last.value() + 1, "the store sent a malformed page");
    if (outcome.chain() != nullptr && hash_in(outcome.chain()) != chain_->chain())
      return broken(out_.last.value(), "the hash chain doesn't match: a record was altered");
    if (options_.progress && unreported_ >= kProgressInterval) {
      unreported_ = 0;
      options_.progress(out_.last, header_.to);
    }
    return begun == at ? Status() : write(view.subspan(begun));
  }

  // A stand-in has the digest of the stored body, so the hash chain stays valid.
  Status write(ByteView block) {
    if (options_.disclosed.empty()) return writer_->add(block);
    Buffer out, body;
    Entries entries(block);
    while (auto entry = entries.next()) {
      auto plain = options_.disclosed.find(entry->revision);
      if (plain != options_.disclosed.end() && entry->what == Entry::Secret::kDigest &&
          entry->secret.size() == sizeof(Hash)) {
        Hash digest{};
        std::memcpy(digest.data(), entry->secret.data(), digest.size());
        body = secrets::stand_in(digest, plain->second);
        entry->what = Entry::Secret::kBody;
        entry->secret = body;
      }
      append_entry(&out, *entry);
    }
    return writer_->add(out);
  }

  void finish() {
    if (!writer_) {
      if (Status s = begin_file(); !s) return end(s.error());
    }
    out_.last = std::max(out_.last, oldest_);
    if (out_.last < header_.to) return end(broken(out_.last.value() + 1, "the store omitted it"));
    bool wants_old = header_.old_changes && oldest_ && options_.from.value() <= 1;
    if (wants_old && !std::exchange(reads_old_, true)) return ask("0");
    Status s = purge_marks_.empty() ? Status() : writer_->add(purge_marks_);
    if (s && options_.attachments) s = writer_->attach(*options_.attachments);
    if (s) s = writer_->finish({out_.records, out_.last, chain_->chain()});
    s ? end(out_) : end(s.error());
  }

  // `done` may destroy this.
  void end(Result<Fetched> result) {
    auto done = std::move(done_);
    done(std::move(result));
  }

  const FetchOptions& options_;
  kit::Client& client_;
  Done done_;
  FileHeader header_;
  Revision oldest_;
  Trimmer trimmer_;  // of the history before the base
  Fetched out_;
  std::unique_ptr<FileWriter> writer_;
  std::unique_ptr<ChainTracker> chain_;
  Buffer purge_marks_;      // entries
  bool reads_old_ = false;  // the records are complete, and the old changes follow
  uint64_t unreported_ = 0;
  Lifetime lifetime_;
};

Fetch::Fetch(bus::Ports ports, kit::Client& client, FetchOptions options, Done done)
    : ports_(ports), client_(client), options_(std::move(options)), done_(std::move(done)) {
  begin();
}

Fetch::~Fetch() = default;

void Fetch::begin() {
  ++attempts_;
  attempt_ = std::make_unique<Attempt>(options_, client_, ports_.clock.wall_ns(),
                                       [this](Result<Fetched> result) { over(std::move(result)); });
}

// The next attempt starts later, because this one is still processing the answer that ended it.
void Fetch::over(Result<Fetched> result) {
  bool conflict = !result && result.error().code == Code::kConflict;
  if (!conflict) return std::exchange(done_, nullptr)(std::move(result));
  if (attempts_ < kTries) {
    again_ = ports_.clock.after({}, [this] { begin(); });
    return;
  }
  std::exchange(done_, nullptr)(
      Error(Code::kUnavailable, "the history is compacted faster than it can be read"));
}

}  // namespace kubus::archive
