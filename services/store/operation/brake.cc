#include "services/store/operation/brake.h"

#include <algorithm>
#include <initializer_list>

#include "bus/actors.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

struct BrakeLimits {
  double burst;       // the debt at which the brake engages
  double per_second;  // credit
  double per_change;  // credit
  bus::Duration longest_pause;
};
// The status of a big workload is written for each change of a Pod.
constexpr BrakeLimits kRewriteLimits{300, 1, 4, std::chrono::minutes(1)};
// For Leases, which must not expire, and for other people's programs, whose work is unknown.
constexpr BrakeLimits kLenientLimits{1000, 5, 0, std::chrono::seconds(1)};
// For what a workload creates. For Pods, its size is added.
constexpr BrakeLimits kWorkloadLimits{50, 0.1, 1, std::chrono::minutes(1)};
constexpr BrakeLimits kCreationLimits{5000, 1, 10, std::chrono::minutes(1)};

// A workload may create each of its Pods this often at once, and again in each period.
constexpr double kCreationsPerPod = 3, kSecondsPerPod = 600;
// Objects that are written more often than this in a row explain no other writes: a loop over
// several objects would pay for itself.
constexpr double kMaxCalmHeat = 20, kMaxHeat = 120;
// Each term is twice as long as the one before, and has this many writes.
constexpr bus::Duration kFirstTerm = std::chrono::minutes(1), kLongestTerm = 16 * kFirstTerm;
constexpr int kWritesInTerm = 16;
// After a term, a smaller debt starts the next one.
constexpr bus::Duration kProbation = std::chrono::minutes(30);
constexpr double kProbationShare = 0.1;
constexpr bus::Duration kReportedAfterTerm = std::chrono::minutes(5);
// Those who have written less often are no part of the loop, and pass.
constexpr int kBystanderWrites = 3;
constexpr size_t kMaxWriters = 10'000, kMaxReportedWriters = 10;

enum class WriterClass : uint8_t { kPerson, kProgram, kComponent };

WriterClass class_of(const Brake::Write& write) {
  if (!write.user.empty()) {
    bool program = write.user.starts_with("system:serviceaccount:");
    return program ? WriterClass::kProgram : WriterClass::kPerson;
  }
  if (bus::is_person(write.actor)) return WriterClass::kPerson;
  return write.actor.starts_with("user:") ? WriterClass::kProgram : WriterClass::kComponent;
}

uint64_t hash_of_parts(std::initializer_list<std::string_view> parts) {
  constexpr uint64_t kPrime = 0x100000001b3;
  uint64_t hash = 0;
  for (std::string_view part : parts) hash = hash * kPrime + std::hash<std::string_view>()(part);
  return hash;
}

double in_seconds(bus::Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

// Returns the workload that controls the object; empty if there is none.
Object workload_of(const Object& object, const View& view) {
  const auto* owners = object.meta().owner_references();
  if (owners == nullptr) return {};
  static const std::array kWorkloads = {&schema::builtin_kind("apps", "replicasets"),
                                        &schema::builtin_kind("apps", "deployments"),
                                        &schema::builtin_kind("apps", "statefulsets"),
                                        &schema::builtin_kind("apps", "daemonsets"),
                                        &schema::builtin_kind("batch", "jobs"),
                                        &schema::builtin_kind("batch", "cronjobs"),
                                        &schema::builtin_kind("", "replicationcontrollers")};
  for (const auto* owner : *owners) {
    std::string_view name = text_of(owner->name());
    if (!owner->controller().value_or(false) || name.size() > kMaxName) continue;
    for (const schema::KindInfo* kind : kWorkloads) {
      if (kind->kind != text_of(owner->kind())) continue;
      if (Stored found = view.find(*kind, object.ns(), name)) return found.object(*kind);
    }
  }
  return {};
}

// Returns the number of Pods that a workload asks for.
double pods_of(const Object& workload, const View& view) {
  static const schema::KindInfo& kNodes = schema::builtin_kind("", "nodes");
  if (workload.kind().builtin_resource() == "daemonsets")
    return static_cast<double>(view.count(kNodes, std::nullopt));
  int64_t most = 0;
  for (const char* path : {"spec.replicas", "spec.completions", "spec.parallelism"}) {
    most = std::max(most, leading_integer<int64_t>(workload.field(path).value_or("")));
  }
  return static_cast<double>(most);
}

// `subject`: the object that is rewritten, or the workload that creates; may be empty.
Brake::Report report_of(const Object& written, const Object& subject, bool creates) {
  Brake::Report report;
  report.ns = written.ns();
  if (subject) report.target = subject.kind().singular + "/" + std::string(subject.name());
  std::string place = report.ns.empty() ? "" : " in namespace " + report.ns;
  report.what = creates ? "creates " + written.kind().resource + (subject ? " for " : "") +
                              report.target + place + " without end"
                        : "rewrites " + report.target + place + " again and again";
  return report;
}

}  // namespace

struct Brake::Series {
  uint64_t key = 0;
  BrakeLimits limits{};
  uint64_t changes = 0;    // so far, of those that give credit
  int64_t generation = 0;  // another one clears the account
  Object subject = {};
  bool creates = false;
  double probation_share = kProbationShare;
};

Brake::Series Brake::rewrites_of(const Write& write, bool by_component) const {
  const Object& object = write.object;
  const schema::KindInfo& kind = object.kind();
  std::string_view ns = object.ns();
  return {.key = hash_of_parts(
              {by_component ? "c" : "p", kind.group, kind.resource, ns, object.name()}),
          .limits =
              by_component && kind.builtin_resource() != "leases" ? kRewriteLimits : kLenientLimits,
          .changes = ns.empty() ? changes_ : changes_in_namespace_[hash_of_parts({ns}) % kCounters],
          .subject = object};
}

// What a workload creates leads to many other changes, so only those from outside give credit.
Brake::Series Brake::creations_of(const Write& write, const View& view) const {
  const schema::KindInfo& kind = write.object.kind();
  std::string_view ns = write.object.ns();
  bool pod = kind.builtin_resource() == "pods";
  bool of_workloads = pod || kind.builtin_resource() == "replicasets" ||
                      kind.builtin_resource() == "jobs" ||
                      kind.builtin_resource() == "controllerrevisions";
  Object workload = of_workloads ? workload_of(write.object, view) : Object();
  if (!workload) {
    return {.key = hash_of_parts({write.actor, kind.resource, ns}),
            .limits = kCreationLimits,
            .changes = changes_ - changes_of_kind_[kind.number % kCounters],
            .creates = true};
  }
  Series series{.key = hash_of_parts({workload.uid(), kind.resource}),
                .limits = kWorkloadLimits,
                .changes = outside_changes_in_namespace_[hash_of_parts({ns}) % kCounters],
                .subject = workload,
                .creates = true};
  // Only "@every" can schedule more than one Job a minute; its shortest period is a second.
  if (workload.kind().builtin_resource() == "cronjobs" &&
      workload.field("spec.schedule").value_or("").starts_with("@every "))
    series.limits.per_second += 1;
  if (!pod) return series;
  double pods = pods_of(workload, view);
  series.limits.burst += kCreationsPerPod * pods;
  series.limits.per_second += pods / kSecondsPerPod;
  series.probation_share = 1;  // after a repair, all Pods are needed at once
  // A ReplicaSet's own generation also changes if its Deployment's controller is in a loop.
  Object above =
      workload.kind().builtin_resource() == "replicasets" ? workload_of(workload, view) : Object();
  series.generation = (above ? above : workload).generation();
  return series;
}

// Returns the account with the credit since its last write.
Brake::Account& Brake::account_of(const Series& series, bus::Instant now) {
  auto [at, is_new] = accounts_.try_emplace(series.key);
  if (is_new) to_check_.push_back(series.key);
  Account& account = at->second;
  if (is_new || account.expires <= now || account.generation != series.generation) {
    account = {};
    account.generation = series.generation;
  } else {
    double seconds = in_seconds(now - account.written);
    auto changes = static_cast<double>(series.changes - account.changes_seen);
    double credit = seconds * series.limits.per_second + changes * series.limits.per_change;
    account.debt = std::max(0.0, account.debt - credit);
    account.heat = std::max(0.0, account.heat - seconds);
  }
  account.written = now;
  account.changes_seen = series.changes;
  return account;
}

// Starts a term if the debt is too high. In a term, refuses a write that comes too early.
Status Brake::hold_back(Account& account, const Series& series, const Write& write,
                        const bus::Ports& ports) {
  Trouble& trouble = *account.trouble;
  bus::Instant now = account.written;
  std::string writer(write.user.empty() ? write.actor : write.user);
  bool counted = trouble.writes.size() < kMaxWriters || trouble.writes.contains(writer);
  if (counted && ++trouble.writes[writer] <= kBystanderWrites) return {};
  if (now >= trouble.term_ends + kProbation) trouble.terms = 0;
  auto term = [&] { return backoff_delay(kFirstTerm, kLongestTerm, trouble.terms - 1); };
  if (now >= trouble.term_ends) {
    if (account.debt < series.limits.burst * (trouble.terms == 0 ? 1 : series.probation_share))
      return {};
    ++trouble.terms;
    trouble.term_ends = now + term();
    account.debt = 0;
    ports.log.warn(writer + " " + trouble.report.what + "; it is slowed down");
  }
  bool same_request = !write.request_id.empty() && write.request_id == trouble.request_id;
  if (now < trouble.next_write && !same_request) {
    ++trouble.report.refused;
    Error error(Code::kTooManyRequests,
                writer + " " + trouble.report.what + ", and is slowed down; see `kubus doctor`");
    error.retry_after_seconds =
        static_cast<int>(std::chrono::ceil<std::chrono::seconds>(trouble.next_write - now).count());
    return error;
  }
  bus::Duration pause = std::min(term() / kWritesInTerm, series.limits.longest_pause);
  trouble.next_write = std::min(std::max(now, trouble.next_write) + pause, trouble.term_ends);
  trouble.request_id = write.request_id;
  return {};
}

Status Brake::charge(Account& account, const Series& series, const Write& write,
                     const bus::Ports& ports) {
  if (!account.trouble && account.debt >= series.limits.burst / 2) {
    account.trouble = std::make_shared<Trouble>();
    account.trouble->report = report_of(write.object, series.subject, series.creates);
  }
  if (account.trouble && !write.deletes) {
    if (Status s = hold_back(account, series, write, ports); !s) return s;
  }
  account.debt += 1;
  account.heat = std::min(account.heat + 1, kMaxHeat);
  std::chrono::duration<double> until_paid(
      std::max(account.debt / series.limits.per_second, account.heat));
  account.expires = account.written + std::chrono::duration_cast<bus::Duration>(until_paid);
  if (account.trouble && account.trouble->terms > 0)
    account.expires = std::max(account.expires, account.trouble->term_ends + kProbation);
  return {};
}

void Brake::count_change(const Object& object, bool from_outside) {
  const schema::KindInfo& kind = object.kind();
  if (kind.builtin_resource() == "leases" || kind.builtin_resource() == "events") return;
  size_t ns = hash_of_parts({object.ns()}) % kCounters;
  ++changes_;
  ++changes_in_namespace_[ns];
  ++changes_of_kind_[kind.number % kCounters];
  if (from_outside) ++outside_changes_in_namespace_[ns];
}

// Checks more accounts than a write can open.
void Brake::drop_expired(bus::Instant now) {
  for (int i = 0; i < 3 && !to_check_.empty(); ++i) {
    auto at = accounts_.find(to_check_.front());
    to_check_.pop_front();
    if (at->second.expires <= now) {
      accounts_.erase(at);
    } else {
      to_check_.push_back(at->first);
    }
  }
}

Status Brake::admit(const Write& write, const View& view, const bus::Ports& ports) {
  bus::Instant now = ports.clock.now();
  drop_expired(now);
  WriterClass writer = class_of(write);
  if (writer == WriterClass::kPerson) {
    // The change may be the repair, and must take effect at once.
    for (bool by_component : {false, true}) {
      if (accounts_.empty()) break;
      auto at = accounts_.find(rewrites_of(write, by_component).key);
      if (at != accounts_.end()) at->second = {};
    }
    count_change(write.object, true);
    return {};
  }
  bool by_component = writer == WriterClass::kComponent;
  if (by_component && write.type == ChangeType::kAdded) {
    Series series = creations_of(write, view);
    if (Status s = charge(account_of(series, now), series, write, ports); !s) return s;
  }
  Series series = rewrites_of(write, by_component);
  Account& account = account_of(series, now);
  if (Status s = charge(account, series, write, ports); !s) return s;
  if (by_component && account.heat > kMaxCalmHeat) return {};
  count_change(write.object, !by_component);
  account.changes_seen = rewrites_of(write, by_component).changes;  // no credit for its own change
  return {};
}

std::vector<Brake::Report> Brake::reports(bus::Instant now) const {
  std::vector<Report> out;
  for (const auto& [key, account] : accounts_) {
    const Trouble* trouble = account.trouble.get();
    if (trouble == nullptr || trouble->terms == 0 || now >= trouble->term_ends + kReportedAfterTerm)
      continue;
    Report& report = out.emplace_back(trouble->report);
    for (const auto& [writer, writes] : trouble->writes) {
      if (writes > kBystanderWrites && report.writers.size() < kMaxReportedWriters)
        report.writers.push_back(writer);
    }
  }
  std::ranges::sort(out, {}, &Report::what);
  return out;
}

}  // namespace kubus::store
