#include "services/cloud/queues/queues.h"

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "bus/nats/queue_config.h"
#include "services/common/kinds/queues/names.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

// The key under which the Service of all Queues is reconciled.
constexpr const char* kServiceKey = "";
constexpr size_t kPasswordLength = 32;
constexpr bus::Duration kRetry = std::chrono::seconds(5);

Readiness without_secret(const Object& queue, const Error& error) {
  if (error.code != Code::kAlreadyExists) return {"SecretFailed", error.message};
  return {"SecretExists", "the Secret " + secret_name_of(queue) +
                              " exists and isn't this queue's; delete it, or rename the queue"};
}

}  // namespace

Queues::Queues(Shared& shared, QueueOptions options)
    : shared_(shared),
      options_(std::move(options)),
      server_(*options_.server, shared.ports),
      queues_(shared.ports, shared.client, {.kind = &schema::builtin_kind("kubus.io", "queues")}),
      secrets_(shared.ports, shared.client,
               {.kind = &schema::builtin_kind("", "secrets"),
                .label_selector = std::string(queues::kSecretLabel)}),
      slices_(shared.ports, shared.client,
              {.kind = &schema::builtin_kind("discovery.k8s.io", "endpointslices"),
               .ns = "kube-system"}),
      reconciler_(shared.ports, shared.client, {.name = "queues"},
                  {&queues_, &secrets_, &slices_, &shared.services},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  queues_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    if (!any) return;
    wanted_accounts_.clear();
    reconciler_.add(key_of(any), revision_of(c));
    reconciler_.add(kServiceKey, revision_of(c));
  });
  secrets_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    wanted_accounts_.clear();
    auto queue = any ? any.label(queues::kSecretLabel) : std::nullopt;
    if (queue) reconciler_.add(std::string(any.ns()) + "/" + std::string(*queue), revision_of(c));
  });
  for (kit::Informer* informer : {&slices_, &shared.services}) {
    informer->on_change([this](const kit::Informer::Change& c) {
      if (!c.now) reconciler_.add(kServiceKey, revision_of(c));
    });
  }
  for (kit::Informer* informer : {&queues_, &secrets_, &slices_}) informer->start();
  state_ = options_.server->watch_state([this](bus::BusState) { on_state(); });
  on_state();
}

// The server has started again, perhaps without some streams; or it may be away for long.
void Queues::on_state() {
  bool away = !options_.server->connected();
  if (!away) away_since_.reset();
  if (away && !away_since_) away_since_ = shared_.ports.clock.now();
  accounts_.clear();
  reload_error_.clear();
  for (auto& [key, work] : work_) work.settings.clear();
  retry_all(away ? kRetry : bus::Duration());
}

void Queues::retry_all(bus::Duration delay) {
  for (const auto& [key, work] : work_) reconciler_.add(key, {}, delay);
}

void Queues::reconcile(kit::Pass& pass) {
  if (pass.key() == kServiceKey)
    return ensure_queue_service(pass, options_.address, shared_.services, slices_);
  Object queue = find(queues_, pass.key());
  if (!queue) {
    work_.erase(pass.key());
    return;
  }
  Work& work = work_[pass.key()];
  if (work.uid != queue.uid()) work = {.uid = std::string(queue.uid())};
  if (work.busy) return;
  if (queue.terminating()) return remove(pass, queue, work);
  if (!options_.problem.empty())
    return report(pass, queue, {"ServerUnavailable", options_.problem});
  if (!storage::has_finalizer(queue, kFinalizerOfQueue)) {
    return pass.merge_patch(
        queue.key(), json::serialize(storage::patch_adding_finalizer(queue, kFinalizerOfQueue)), "",
        queue.uid(), queue.revision());
  }
  serve(pass, queue, work);
}

void Queues::serve(kit::Pass& pass, const Object& queue, Work& work) {
  ensure_password(queue, work);
  if (!apply_accounts()) {
    // It may be starting.
    bool soon = away_since_ && shared_.ports.clock.now() - *away_since_ < kRetry;
    if (!reload_error_.empty() && !soon) report(pass, queue, {"ServerUnavailable", reload_error_});
    return;
  }
  json::object settings = stream_settings(queue);
  std::string wish = json::serialize(settings);
  if (work.settings == wish) return ensure_secret(pass, queue, work);
  if (!work.error.empty()) {
    report(pass, queue, {"StreamFailed", std::exchange(work.error, "")});
    return pass.again_after(kRetry);
  }
  work.busy = true;
  server_.ensure_stream(work.uid, settings, then(queue, [wish](Work& w, const Status& s) {
                          if (s) w.settings = wish;
                          if (!s) w.error = s.error().message;
                        }));
}

// Last, so that Pods that wait for the Secret start when the queue works.
void Queues::ensure_secret(kit::Pass& pass, const Object& queue, Work& work) {
  Object secret = secret_of(queue);
  json::object wanted = secret_for(queue, url_of(options_.address), password_of(queue));
  if (secret) {
    if (!password_in(secret).empty()) work.password.clear();
    work.secret_error.reset();
    std::string repair = repair_of(secret, wanted);
    if (!repair.empty()) pass.merge_patch(secret.key(), repair, "", secret.uid());
    return report(pass, queue, {});
  }
  if (auto error = std::exchange(work.secret_error, std::nullopt)) {
    report(pass, queue, without_secret(queue, *error));
    return pass.again_after(kRetry);
  }
  auto request = kit::create_request(*secrets_.options().kind, queue.ns(), wanted, {});
  if (!request) return shared_.ports.log.error(pass.key() + ": " + request.error().message);
  pass.send(*std::move(request), [this, key = pass.key()](const Result<kit::Answer>& answer) {
    if (!answer) return;
    Status s = kit::status_of(answer->outcome());
    auto at = work_.find(key);
    if (at != work_.end() && !s) at->second.secret_error = s.error();
  });
}

void Queues::remove(kit::Pass& pass, const Object& queue, Work& work) {
  if (!storage::has_finalizer(queue, kFinalizerOfQueue)) return;
  if (options_.problem.empty()) {
    ensure_password(queue, work);
    if (!apply_accounts()) return;
    if (!work.removed) {
      if (!work.error.empty()) {
        shared_.ports.log.warn(pass.key() + ": " + std::exchange(work.error, ""));
        return pass.again_after(kRetry);
      }
      work.busy = true;
      return server_.remove_stream(work.uid, std::string(queue.name()),
                                   then(queue, [this](Work& w, const Status& s) {
                                     wanted_accounts_.clear();
                                     w.removed = s.ok();
                                     if (!s) w.error = s.error().message;
                                   }));
    }
  }
  options_.remove_files(work.uid);
  pass.merge_patch(queue.key(),
                   json::serialize(storage::patch_removing_finalizer(queue, kFinalizerOfQueue)), "",
                   queue.uid(), queue.revision());
}

QueueServer::Done Queues::then(const Object& queue, std::function<void(Work&, const Status&)> act) {
  return [this, key = key_of(queue), uid = std::string(queue.uid()),
          act = std::move(act)](const Status& s) {
    auto at = work_.find(key);
    if (at == work_.end() || at->second.uid != uid) return;
    at->second.busy = false;
    act(at->second, s);
    reconciler_.add(key);
  };
}

void Queues::report(kit::Pass& pass, const Object& queue, const Readiness& readiness) {
  std::string patch = status_patch(queue, readiness, shared_.ports.clock.wall_seconds());
  if (!patch.empty()) pass.merge_patch(queue.key(), patch, "status", queue.uid());
}

Object Queues::secret_of(const Object& queue) const {
  Object secret = secrets_.find(queue.ns(), secret_name_of(queue));
  return secret && belongs_to(secret, queue) ? secret : Object();
}

// "" : it has none yet.
std::string Queues::password_of(const Object& queue) const {
  Object secret = secret_of(queue);
  std::string password = secret ? password_in(secret) : "";
  auto at = work_.find(key_of(queue));
  bool known = at != work_.end() && at->second.uid == queue.uid();
  return password.empty() && known ? at->second.password : password;
}

void Queues::ensure_password(const Object& queue, Work& work) {
  if (!password_of(queue).empty()) return;
  work.password = shared_.ports.random.suffix(kPasswordLength);
  wanted_accounts_.clear();
}

std::string Queues::render_accounts() const {
  std::vector<bus::QueueAccount> accounts;
  for (const auto& [key, queue] : queues_.all()) {
    auto at = work_.find(key_of(queue));
    bool removed = at != work_.end() && at->second.uid == queue.uid() && at->second.removed;
    std::string password = password_of(queue);
    if (!removed && !password.empty())
      accounts.push_back({std::string(queue.uid()), user_of(queue), std::move(password)});
  }
  return bus::render_queue_accounts(options_.password, accounts);
}

// Returns whether the server has the accounts of all Queues. If not, it continues with all Queues
// once it does.
bool Queues::apply_accounts() {
  if (wanted_accounts_.empty()) wanted_accounts_ = render_accounts();
  const std::string& text = wanted_accounts_;
  if (text == accounts_) return true;
  if (std::exchange(reloading_, true)) return false;
  auto finish = [this, text](const Status& s) {
    reloading_ = false;
    accounts_ = s ? text : "";
    reload_error_ = s ? "" : s.error().message;
    retry_all(s ? bus::Duration() : kRetry);
  };
  if (Status s = options_.write_accounts(text); !s) {
    finish(s);
    return false;
  }
  server_.reload(finish);
  return false;
}

}  // namespace kubus::cloud
