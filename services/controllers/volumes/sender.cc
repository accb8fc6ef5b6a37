#include "services/controllers/volumes/sender.h"

#include <boost/json/serialize.hpp>
#include <utility>

#include "bus/kit/requests.h"

namespace kubus::controllers::volumes {
namespace {

// One transaction.
Result<wire::RequestT> request_of(const std::vector<Write>& writes) {
  wire::RequestT out;
  out.atomic = writes.size() > 1;
  for (const Write& w : writes) {
    kit::WriteOptions options;
    options.subresource = w.subresource;
    options.uid = w.uid;
    options.revision = w.revision;
    if (w.remove) {
      out.operations.push_back(std::move(kit::delete_request(w.key, {}, options).operations[0]));
      continue;
    }
    auto one = w.create ? kit::create_request(*w.key.kind, w.key.ns, w.body, options)
                        : kit::merge_patch_request(w.key, boost::json::serialize(w.body), options);
    if (!one) return one.error();
    out.operations.push_back(std::move(one->operations.front()));
  }
  return out;
}

}  // namespace

void Sender::send(kit::Pass& pass, const Object& about, const Plan& plan,
                  const std::function<void()>& on_failure) {
  if (plan.retry) pass.again_after(kRetry);
  if (plan.writes.empty()) {
    if (plan.report) report(about, *plan.report, pass.cause());
    return;
  }
  auto request = request_of(plan.writes);
  if (!request) return log_.error(pass.key() + ": " + request.error().message);
  pass.send(*std::move(request),
            [this, about, on_failure, news = plan.report, reason = plan.refusal_reason,
             cause = pass.cause()](const Result<kit::Answer>& answer) {
              const Status status = answer ? kit::status_of(answer->outcome()) : answer.error();
              if (status && news) report(about, *news, cause);
              if (status) return;
              if (on_failure) on_failure();
              const Code code = status.error().code;
              if (!reason.empty() && (code == Code::kForbidden || code == Code::kInvalid))
                report(about, {reason, status.error().message, true}, cause);
            });
}

// Repeats nothing: plans say at each pass what they wait for.
void Sender::report(const Object& about, const Report& r, const kit::Cause& cause) {
  std::string text = r.reason + ": " + r.message;
  if (std::exchange(reported_[std::string(about.uid())], text) == text) return;
  recorder_.record(r.warning ? kit::Recorder::Type::kWarning : kit::Recorder::Type::kNormal, about,
                   r.reason, r.message, "", cause);
}

}  // namespace kubus::controllers::volumes
