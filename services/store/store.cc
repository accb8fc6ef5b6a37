#include "services/store/store.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "bus/kit/reports.h"
#include "bus/member_subjects.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/duration.h"
#include "services/store/auth/credentials.h"
#include "services/store/custom/keeper.h"
#include "services/store/maintenance/node_ranges.h"
#include "services/store/maintenance/own_requests.h"
#include "services/store/operation/accesses.h"
#include "services/store/operation/audit.h"
#include "services/store/state/old_changes.h"
#include "services/store/subscriptions/explainer_rights.h"

namespace kubus::store {
namespace {

boost::json::array as_json(const std::vector<Brake::Report>& reports) {
  constexpr size_t kMaxReports = 100;
  boost::json::array out;
  for (const Brake::Report& report : reports) {
    if (out.size() == kMaxReports) break;
    out.push_back({{"what", report.what},
                   {"writers", boost::json::array(report.writers.begin(), report.writers.end())},
                   {"target", report.target},
                   {"namespace", report.ns},
                   {"refused", report.refused}});
  }
  return out;
}

}  // namespace

Result<std::unique_ptr<Store>> Store::open(bus::Ports ports, StoreOptions options,
                                           std::unique_ptr<Engine> engine,
                                           std::unique_ptr<Journal> journal) {
  auto allocator = ClusterAllocator::make(options.ranges, ports.random);
  if (!allocator) return allocator.error();
  if (auto kept = revocations::List::parse(options.revocations); !kept)
    return Error(Code::kBadRequest, "the file of revocations is damaged: " + kept.error().message);
  if (auto ended = credentials::EndedList::parse(options.ended_credentials); !ended) {
    return Error(Code::kBadRequest,
                 "pki/ended.json is damaged: " + ended.error().message + "; repair or delete it");
  }
  std::unique_ptr<token::Signer> signer;
  if (!options.token_key.empty()) {
    auto key = token::Signer::from_pem(options.token_key);
    if (!key) return key.error();
    signer = std::make_unique<token::Signer>(*std::move(key));
  }
  auto state = State::open(ports, std::move(engine), std::move(journal), options.state);
  if (!state) return state.error();
  std::unique_ptr<Store> out(new Store(ports, std::move(options), *std::move(state),
                                       *std::move(allocator), std::move(signer)));
  if (out->state_->is_replicated()) {
    out->state_->set_following(out->executor_->following());
    out->set_duty(Duty::kFollow);
  } else {
    out->serve();
  }
  return out;
}

Store::Store(bus::Ports ports, StoreOptions options, std::unique_ptr<State> state,
             std::unique_ptr<ClusterAllocator> allocator, std::unique_ptr<token::Signer> signer)
    : ports_(ports),
      options_(std::move(options)),
      subjects_(options_.cluster),
      credentials_(std::make_shared<Credentials>(
          ports.clock, revocations::List::parse(options_.revocations).value(),
          options_.login_groups_time)),
      roles_(ports.kinds, credentials_.get()),
      authorizer_(with_explainers(create_authorizer(roles_, options_.own_node), roles_)),
      signer_(std::move(signer)),
      allocator_(std::move(allocator)),
      audit_(options_.audit),
      state_(std::move(state)),
      replier_(ports.bus, ports.log) {
  const std::string& public_keys = options_.token_public_keys;
  if (auto key = token::Verifier::from_pem(public_keys.empty() ? options_.token_key : public_keys);
      signer_ && key)
    verifier_ = std::make_unique<token::Verifier>(*std::move(key));
  keep_audit();
  intake_ = std::make_unique<Intake>(
      ports_, subjects_, replier_, options_.queues,
      [this](std::string_view actor) { return authorizer_->may_impersonate(actor); },
      [this] { executor_->wake(); });
  intake_->on_forbidden([this](const Incoming& incoming, const Error& why) {
    const wire::Operation& op = *incoming.request->operations()->Get(0);
    note_refusal(audit_, incoming, op, why, ports_);
  });
  intake_->on_busy([this](std::string_view actor, std::string_view id) {
    return !executor_->has_lease() || state_->remembered(actor, id).has_value();
  });
  Environment env{.ports = ports_,
                  .state = *state_,
                  .authorizer = *authorizer_,
                  .roles = roles_,
                  .allocator = *allocator_,
                  .cluster_ca = options_.cluster_ca,
                  .cluster_ca_key = options_.ca_key,
                  .signer = signer_.get(),
                  .verifier = verifier_.get(),
                  .token_issuer = options_.token_issuer,
                  .audit = &audit_,
                  .accesses = &accesses_,
                  .cloud_provider = options_.cloud_provider,
                  .external_cloud = options_.external_cloud,
                  .pod_eviction_seconds = options_.pod_eviction_seconds};
  executor_ = std::make_unique<Executor>(std::move(env), subjects_, intake_->queues(), replier_,
                                         options_.executor);
  heads_ = std::make_unique<Heads>(ports_, subjects_, *state_);
  maintenance_ = std::make_unique<Maintenance>(ports_, *state_, *intake_, options_.maintenance);
  definition_keeper_ = std::make_shared<DefinitionKeeper>(ports_, *state_, *intake_);
  node_ranges_ = std::make_shared<NodeRanges>(ports_, *state_, *intake_, *allocator_);
  executor_->on_published([this](const Committed& c) { on_published(c); });
  if (options_.read_signing_files) on_signing_files_timeout();
}

void Store::on_published(const Committed& committed) {
  // Leaves time for `kubectl replace --force`, which creates the object itself.
  constexpr bus::Duration kRestoreDelay = std::chrono::seconds(1);
  definition_keeper_->on_published(committed);
  node_ranges_->on_published(committed);
  if (serving_ && !restore_timer_ && std::ranges::any_of(committed.events, deletes_first_object))
    restore_first_objects(kRestoreDelay);
}

// Repeats until nothing is missing: a quota or a full disk can refuse the request.
void Store::restore_first_objects(bus::Duration delay) {
  static constexpr bus::Duration kRestoreAgain = std::chrono::seconds(2);
  restore_timer_ = ports_.clock.after(delay, [this] {
    if (create_first_objects(true)) return restore_first_objects(kRestoreAgain);
    restore_timer_.reset();
  });
}

void Store::keep_audit() {
  AuditSource source;
  source.take = [this] {
    std::vector<AuditPut> out;
    for (AuditLog::Put& put : audit_.take_puts())
      out.push_back({std::move(put.key), std::move(put.value)});
    accesses_.take_puts(&out);
    return out;
  };
  source.has_puts = [this] { return audit_.has_puts(); };
  source.is_urgent = [this] { return accesses_.is_urgent(); };
  source.on_written = [this](const Status& written) {
    if (written) {
      accesses_.on_written();
      replier_.release(accesses_.durable());
    } else {
      replier_.drop_held(not_recorded(written.error().message));
    }
    replier_.flush();
  };
  state_->set_audit_source(std::move(source));
  state_->on_purged([this](const PurgeQuery& q, const PurgeProgress& p) { note_purge(q, p); });
}

void Store::note_purge(const PurgeQuery& query, const PurgeProgress& progress) {
  AuditEntry e;
  e.time_ns = ports_.clock.wall_ns();
  e.actor = query.who.actor;
  e.user = query.who.user;
  e.source = query.who.source;
  e.request_id = query.who.request_id;
  e.verb = static_cast<uint8_t>(wire::Verb::Purge);
  e.group = query.kind->group;
  e.resource = query.kind->resource;
  e.ns = query.ns;
  e.name = query.name;
  for (const std::string& path : query.redactor->paths())
    e.message += (e.message.empty() ? "" : ", ") + (path.empty() ? std::string("all") : path);
  e.message += " of " + std::to_string(progress.changed) +
               (query.old_changes ? " old changes" : " versions") + ", revisions " +
               std::to_string(progress.first) + " to " + std::to_string(progress.last);
  audit_.note(std::move(e));
}

void Store::set_duty(Duty duty) {
  silence();
  heads_->stop();
  if (duty == Duty::kLead) state_->lead();
  executor_->set_duty(duty);
  if (duty == Duty::kLead) return serve();
  state_->follow();
  if (duty == Duty::kNoMajority) listen();
}

void Store::listen() {
  audit_ = AuditLog(options_.audit);
  accesses_ = AccessLog(options_.accesses);
  state_->read_audit([this](ByteView value) {
    if (!accesses_.load(value)) audit_.load(value);
  });
  replier_.drop_held();
  replier_.release(accesses_.durable());
  intake_->listen();
  stats_subscription_ =
      ports_.bus.subscribe(bus::Pattern::given(subjects_.stats("store", options_.instance).str()),
                           [this](bus::Message m) { answer_stats(m); });
}

void Store::silence() {
  serving_ = false;
  restore_timer_.reset();
  stats_subscription_.reset();
  connections_.reset();
  maintenance_->stop();
  definition_keeper_->stop();
  node_ranges_->stop();
  intake_->silence();
  // Their clients repeat the requests, and the next leader records them.
  accesses_ = AccessLog(options_.accesses);
  replier_.drop_held();
}

bool Store::create_first_objects(bool only_missing) {
  FirstObjects first{allocator_->first_cluster_ip(),
                     options_.api_address,
                     options_.api_port,
                     allocator_->dns_cluster_ip(),
                     options_.ingress,
                     options_.reserved_address,
                     options_.api_names};
  for (ip::Family family : ip::kFamilies) {
    std::string range = allocator_->cluster_ip_range(family);
    if (!range.empty()) first.service_ranges.push_back(std::move(range));
  }
  first.now_unix_seconds = ports_.clock.wall_seconds();
  first.cluster_ca = options_.cluster_ca;
  first.front_proxy_ca = options_.front_proxy_ca;
  first.only_missing = only_missing;
  auto request = first_objects(state_->latest(), first, ports_.random.uuid());
  if (!request) return false;
  intake_->push_own(*std::move(request));
  return true;
}

void Store::publish_first_objects() {
  create_first_objects(false);
  std::string id = ports_.random.uuid();
  for (Payload& request : republish_authority(state_->latest(), options_.cluster_ca, id))
    intake_->push_own(std::move(request));
}

void Store::serve() {
  node_ranges_->start();
  if (state_->must_jump()) {
    intake_->push_own(announce_restore(state_->latest().revision(), state_->stats().lost_journal,
                                       ports_.clock.wall_seconds(), ports_.random.uuid()));
    auto ended = credentials::EndedList::parse(options_.ended_credentials);
    for (Payload& request : remove_ended(state_->latest(), *ended, ports_.random.uuid()))
      intake_->push_own(std::move(request));
  }
  serving_ = true;
  if (options_.read_signing_files) follow_signing_files();
  publish_first_objects();
  listen();
  accesses_.lead(ports_.clock.wall_ns());
  if (accesses_.is_urgent()) state_->write_audit();
  // Requests that were sent before the store listened would otherwise wait for their repetition.
  // Only once: after a reconnect, repetitions would double the requests that still wait here.
  connections_ = ports_.bus.watch_state([this, sent = false](bus::BusState state) mutable {
    if (state == bus::BusState::kConnected && !std::exchange(sent, true))
      ports_.bus.publish(bus::new_leader(subjects_), {});
  });
  heads_->start();
  maintenance_->start();
  definition_keeper_->start();
  ports_.log.info("serving from revision " +
                  std::to_string(state_->committed().revision().value()));
}

void Store::close(std::function<void(Status)> done) {
  silence();
  state_->flush(std::move(done));
}

// The subject names no actor, so only clients that may collect metrics get a reply.
void Store::answer_stats(const bus::Message& message) {
  for (const char* actor : {"gateway", "admin"}) {
    if (!subjects_.reply_belongs_to(message.reply, actor)) continue;
    bool as_json = kit::expects_json(message.payload.view());
    ports_.bus.publish(bus::Subject::received(message.reply),
                       kit::encode_answer(kit::Report::kStoreStatistics, statistics(), as_json));
    return;
  }
}

boost::json::object Store::statistics() const {
  const ExecutorStats& e = executor_->stats();
  const IntakeStats& i = intake_->stats();
  StateStats s = state_->stats();
  boost::json::object out{
      {"requests_taken", i.taken},
      {"requests_forged", i.forged},
      {"requests_malformed", i.malformed},
      {"requests_refused", i.refused},
      {"requests_busy", i.busy},
      {"requests_late", e.late},
      {"requests_repeated", e.repeated},
      {"requests_fenced", e.fenced},
      {"requests_waiting", intake_->queues().size()},
      {"operations_refused", e.refused},
      {"refusals_kept", audit_.size()},
      {"refusals_dropped", audit_.dropped()},
      {"reads", e.reads},
      {"reads_held", e.reads_held},
      {"writes", e.writes},
      {"turns", e.turns},
      {"batches", e.batches},
      {"batches_lost", e.lost_batches},
      {"turn_seconds_total", static_cast<double>(e.run_ns) / 1e9},
      {"events_published", e.events},
      {"events_unpublished", e.unpublished},
      {"heads_published", heads_->sent()},
      {"replies_lost", replier_.lost()},
      {"admission_asked", executor_->admission_stats().asked},
      {"admission_denied", executor_->admission_stats().denied},
      {"admission_unanswered", executor_->admission_stats().unanswered},
      {"admission_hostile", executor_->admission_stats().hostile},
      {"revision", state_->committed().revision().value()},
      {"compacted", state_->committed().compacted().value()},
      {"journal_syncs", s.syncs},
      {"applies", s.applies},
      {"changes", s.changes},
      {"overlay_bytes", s.overlay_bytes},
      {"engine_used_bytes", s.engine_used},
      {"past_bytes", s.past_bytes},
      {"past_bytes_most", options_.state.keep_bytes},
      {"old_changes_from", state_->old_changes().oldest()},
      {"old_changes_bytes", s.old_bytes},
      {"values_thinned", s.pruned},
  };
  boost::json::object kinds;
  for (const auto& [kind, time] : options_.state.keep_kinds) {
    const auto* known = ports_.kinds.by_number(kind);
    if (known != nullptr) kinds[known->qualified_resource()] = duration_text(time);
  }
  for (const auto& [name, time] : options_.state.keep_custom_kinds)
    kinds[name] = duration_text(time) + (ports_.kinds.by_user_word(name) ? "" : " (no such kind)");
  out["values_kept"] = std::move(kinds);
  out["troubled_webhooks"] = executor_->webhook_calls().troubled();
  out["braked"] = as_json(executor_->brake().reports(ports_.clock.now()));
  return out;
}

}  // namespace kubus::store
