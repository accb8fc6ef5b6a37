#include "services/store/reads/list_reads.h"

#include <algorithm>
#include <utility>

#include "bus/rehearsal_subjects.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/writer/packed_text.h"
#include "services/store/auth/guests.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/access.h"
#include "services/store/operation/accesses.h"
#include "services/store/operation/selection.h"
#include "services/store/reads/page_text.h"
#include "services/store/reads/reads.h"
#include "services/store/state/continue_token.h"
#include "services/store/state/kind_snapshot.h"
#include "services/store/state/labels/label_index.h"
#include "services/store/state/selections.h"

namespace kubus::store {
namespace {

// Of one caller, and of all.
constexpr QueueLimits kListQueues{.requests = 128, .bytes = 4 << 20, .callers = 1024};
constexpr size_t kMaxLists = 8192;

// Snapshots of lists with further pages: each keeps the engine from reusing pages.
constexpr size_t kMaxSources = 32, kMaxHeld = 128 << 20;  // bytes of memory
constexpr bus::Duration kSourceIdle = std::chrono::seconds(5);
constexpr bus::Duration kSourceAge = std::chrono::minutes(1);

// Bytes of a page with a limit by the client, and of objects and texts without.
constexpr size_t kLimitedPage = 2 << 20, kObjectsPage = 512 << 10, kTextsPage = 1 << 20;

}  // namespace

// A snapshot and its readers. One lane reads it, since only one thread may at a time.
struct ListReads::Source {
  std::shared_ptr<const KindSnapshot> snapshot;
  size_t lane = 0;
  bus::Instant created, used;
  size_t jobs = 0;
  int lists = 0;  // with further pages
};

struct ListReads::Job {
  Incoming incoming;
  Selection selection;
  std::unique_ptr<PageText> text;  // null: the items are objects
  ListQuery query;
  Revision revision;  // of the query or its token; 0: the present
  // One of the two.
  std::optional<Candidates> candidates;
  std::shared_ptr<Source> source;
  size_t lane = 0;
  Status status;
  OutcomeData out;

  // Runs on a worker.
  void run() {
    if (!selection.everything())
      query.filter = [this](const Stored& stored) { return selection.matches(stored); };
    if (text) query.sink = [this](const Stored& stored) { return text->add(stored); };
    ListPage page;
    if (candidates) {
      page = candidates->page(query);
    } else {
      status = source->snapshot->list(query, &page);
    }
    if (status) fill_outcome(std::move(page), text.get(), &out);
    slim_items(incoming.actor, *query.kind, &out.items);
    size_t max_plain = incoming.request->operations()->Get(0)->max_bytes();
    if (max_plain != 0 && incoming.actor == "gateway") writer::pack_text(max_plain, &out.text);
  }
};

ListReads::ListReads(Environment& env, Replier& replier,
                     std::function<void(const Incoming&)> run_here)
    : env_(env),
      replier_(replier),
      run_here_(std::move(run_here)),
      waiting_(kListQueues),
      labels_(std::make_unique<LabelIndex>(env.state, env.ports.workers)) {}

ListReads::~ListReads() = default;

// ---- requests ----

bool ListReads::take(Incoming* incoming) {
  auto job = plan(*incoming);
  if (!job) return false;
  auto source = find_source(*job);
  bool indexed =
      LabelIndex::supports(job->selection.labels()) && labels_->covers(job->query, job->revision);
  if (!source && !indexed && !reads_present(*job)) return false;
  if (source) source->used = env_.ports.clock.now();
  std::string to = incoming->reply_to, id = incoming->id();
  if (waiting_.size() < kMaxLists && waiting_.push(std::move(*incoming))) {
    start_next();
  } else {
    replier_.refuse(to, std::move(id), too_busy("too many lists are waiting"));
  }
  return true;
}

void ListReads::on_committed(const Committed& committed) {
  labels_->on_committed(committed);
}

std::shared_ptr<ListReads::Job> ListReads::plan(const Incoming& incoming) const {
  const auto& operations = *incoming.request->operations();
  if (operations.size() != 1 || env_.state.committed().past()) return nullptr;
  const wire::Operation& op = *operations.Get(0);
  if (op.verb() != wire::Verb::List || op.at_time() != 0) return nullptr;
  auto kind = kind_of(op, env_.ports.kinds);
  if (!kind || (*kind)->transient) return nullptr;
  // Only run_list() removes values.
  if ((*kind)->confidential && incoming.actor == bus::kRehearsalActor) return nullptr;
  if ((*kind)->builtin_resource() == "nodes" && !guest_of(incoming.identity()).empty())
    return nullptr;
  if (lists_authorities(incoming.actor, **kind)) return nullptr;
  auto selection = Selection::of(op, **kind);
  std::string_view ns = text_of(op.namespace_()), token = text_of(op.continue_token());
  if (!selection || ns.size() > kMaxNs) return nullptr;
  bool exact = op.match() == wire::ListMatch::Exact;
  if (exact && (op.revision() == 0 || !LabelIndex::supports(selection->labels()))) return nullptr;
  bool limited = op.limit() != 0;
  if (token.empty() && (!limited || op.limit() >= kListPage) && selection->is_narrow(ns))
    return nullptr;
  auto text = PageText::of(op, **kind, env_.ports, limited ? kLimitedPage : kTextsPage);
  if (!text) return nullptr;
  auto job = std::make_shared<Job>();
  job->selection = *std::move(selection);
  job->text = *std::move(text);
  job->query.kind = *kind;
  if ((*kind)->namespaced && !ns.empty()) job->query.ns = std::string(ns);
  job->query.limit = limited || job->text ? op.limit() : kListPage;
  job->query.max_bytes = limited ? kLimitedPage : kObjectsPage;
  job->query.max_work = job->selection.max_inspected(job->query.max_work);
  job->query.token = token;
  if (exact) job->revision = job->query.revision = Revision(op.revision());
  if (token.empty()) return job;
  auto at = decode_continue_token(token, env_.state.cluster_id());
  if (!at || at->kind != (*kind)->number || at->ns != job->query.ns) return nullptr;
  if (at->revision == 0) return nullptr;  // the loop counts the remaining objects
  job->revision = Revision(at->revision);
  return job;
}

bool ListReads::is_allowed(const Incoming& incoming, const schema::KindInfo& kind) const {
  const wire::Operation& op = *incoming.request->operations()->Get(0);
  Caller caller = caller_of(incoming);
  Origin origin;
  OutcomeData out;
  Scope s{env_, nullptr, caller, origin, op, &kind, false, {}, &out};
  s.ns = text_of(op.namespace_());
  s.name = text_of(op.name());
  s.subresource = text_of(op.subresource());
  return check_form(s).ok() && authorize(s).ok();
}

// ---- snapshots ----

bool ListReads::reads_present(const Job& job) const {
  return !job.revision || job.revision == env_.state.committed().revision();
}

std::shared_ptr<ListReads::Source> ListReads::find_source(const Job& job) const {
  Revision at = reads_present(job) ? env_.state.committed().revision() : job.revision;
  std::shared_ptr<Source> found;
  for (const auto& source : sources_) {
    const KindSnapshot& s = *source->snapshot;
    if (s.revision() != at || s.kind() != *job.query.kind || s.ns() != job.query.ns) continue;
    if (!found || jobs_[source->lane] == 0) found = source;
  }
  return found;
}

std::shared_ptr<ListReads::Source> ListReads::source_for(const Job& job) {
  // A snapshot from before a purge may have the values.
  uint64_t purge = env_.state.purge_progress().id;
  if (std::exchange(purge_, purge) != purge) sources_.clear();
  auto found = find_source(job);
  if (!reads_present(job) || (found && jobs_[found->lane] == 0)) return found;
  auto snapshot = env_.state.snapshot(*job.query.kind, job.query.ns);
  if (!snapshot) return nullptr;
  make_room((*snapshot)->held_bytes());
  auto source = std::make_shared<Source>();
  source->snapshot = *std::move(snapshot);
  source->lane = idlest_lane();
  source->created = source->used = env_.ports.clock.now();
  sources_.push_back(source);
  return source;
}

// Lists whose snapshot goes continue with the history.
void ListReads::make_room(size_t bytes) {
  size_t held = bytes;
  for (const auto& source : sources_) held += source->snapshot->held_bytes();
  auto by_use = [](const auto& a, const auto& b) { return a->used < b->used; };
  while (!sources_.empty() && (sources_.size() >= kMaxSources || held > kMaxHeld)) {
    auto oldest = std::min_element(sources_.begin(), sources_.end(), by_use);
    held -= (*oldest)->snapshot->held_bytes();
    sources_.erase(oldest);
  }
}

void ListReads::drop_unused() {
  bus::Instant now = env_.ports.clock.now();
  std::erase_if(sources_, [&](const auto& s) {
    bool wanted = s->lists > 0 && now - s->used < kSourceIdle && now - s->created < kSourceAge;
    return s->jobs == 0 && !wanted;
  });
  timer_.reset();
  if (!sources_.empty()) timer_ = env_.ports.clock.after(kSourceIdle, [this] { drop_unused(); });
}

// ---- jobs ----

bool ListReads::provide(Job* job) {
  // A list that began with a snapshot finishes with it, and so releases it.
  if (job->query.token.empty() || !find_source(*job))
    job->candidates = labels_->find(job->query, job->selection.labels());
  if (!job->candidates) job->source = source_for(*job);
  return job->candidates || job->source;
}

void ListReads::start_next() {
  constexpr int64_t kNanosInMs = 1'000'000;
  while (!waiting_.empty() && jobs_[0] + jobs_[1] < kLanes) {
    Incoming incoming = *waiting_.take();
    std::shared_ptr<Job> job;
    Status planned = contain([&] {
      if (!incoming.is_late(env_.ports.clock.wall_ns() / kNanosInMs)) job = plan(incoming);
      if (job && !(is_allowed(incoming, *job->query.kind) && provide(job.get()))) job.reset();
    });
    if (!planned) env_.ports.log.error(planned.error().message);
    if (!planned || !job) {
      run_here_(incoming);
      replier_.flush();
      // The loop does other things before the next one.
      next_timer_ = env_.ports.clock.after(bus::Duration(0), [this] { start_next(); });
      return;
    }
    job->incoming = std::move(incoming);
    start(std::move(job));
  }
}

void ListReads::start(std::shared_ptr<Job> job) {
  job->lane = job->source ? job->source->lane : idlest_lane();
  if (job->source) ++job->source->jobs;
  ++jobs_[job->lane];
  env_.ports.workers.run(
      "list " + std::to_string(job->lane),
      [job] {
        if (Status ran = contain([&] { job->run(); }); !ran) job->status = ran;
      },
      lifetime_.bind([this, job] { on_done(*job); }));
}

void ListReads::on_done(Job& job) {
  --jobs_[job.lane];
  if (job.source) {
    --job.source->jobs;
    job.source->used = env_.ports.clock.now();
    bool first = job.query.token.empty(), last = job.out.continue_token.empty();
    if (job.status) job.source->lists += int{first} - int{last};
  }
  if (job.status) {
    ReplyData reply{job.incoming.id(), {}, {}};
    reply.outcomes.push_back(std::move(job.out));
    record_accesses(env_, job.incoming, {}, &reply);
    replier_.add(job.incoming.reply_to, std::move(reply));
  } else {
    if (job.status.error().code == Code::kInternal)
      env_.ports.log.error(job.status.error().message);
    run_here_(job.incoming);
  }
  replier_.flush();
  drop_unused();
  start_next();
}

}  // namespace kubus::store
