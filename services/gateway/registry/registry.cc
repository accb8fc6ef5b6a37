#include "services/gateway/registry/registry.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/registry/relay.h"
#include "services/dashboard/serve/sites.h"
#include "services/gateway/api/requests.h"
#include "services/gateway/auth/paths.h"

namespace kubus::gateway::registry {
namespace {

using Part = images::Route::Part;

bool is_push(const Call& call) {
  return call.route.part == Part::kUpload ||
         (call.route.part == Part::kManifest && call.request().method == "PUT");
}

void answer_tags(const Call& call) {
  const pushed::Reference& name = call.route.image;
  if (call.present.empty())
    return call.refuse(Error(Code::kNotFound, "no image " + name.repository + " was pushed"));
  std::set<std::string> all;
  for (const Object& image : call.present) {
    for (const std::string& tag : pushed::Image::of(image).tags) all.insert(tag);
  }
  auto most = leading_integer<size_t>(call.request().query_value("n"), SIZE_MAX);
  boost::json::array tags;
  auto at = all.upper_bound(call.request().query_value("last"));
  for (; at != all.end() && tags.size() < most; ++at) tags.emplace_back(*at);
  Headers headers;
  if (at != all.end() && most > 0) {
    headers.emplace_back("Link", fmt::format(R"(<{}/tags/list?n={}&last={}>; rel="next")",
                                             call.route.prefix(), most, *std::prev(at)));
  }
  boost::json::object body{{"name", name.ns + "/" + name.repository}, {"tags", std::move(tags)}};
  call.exchange->respond(200, "application/json", boost::json::serialize(body), std::move(headers));
}

}  // namespace

void Registry::handle(std::shared_ptr<Exchange> exchange) {
  const HttpRequest& request = exchange->request();
  // A browser repeats a password of Basic by itself.
  if (dashboard::is_from_other_site(request))
    return images::refuse(*exchange, Error(Code::kForbidden, "another site may not use images"));
  if (request.segments.size() == 1) return answer_ping(exchange);
  auto route = images::read_route(request);
  // Clients start a push with HEAD, whose answer can't explain anything.
  if (!route && request.method == "HEAD") route.error().code = Code::kNotFound;
  if (!route) return images::refuse(*exchange, route.error());
  authorize(std::make_shared<Call>(Call{std::move(exchange), *std::move(route)}));
}

void Registry::answer_ping(const std::shared_ptr<Exchange>& exchange) {
  servers_.refresh([this, exchange](const Status&) {
    std::set<std::string> platforms;
    for (const pushed::Server& server : servers_.all()) platforms.insert(server.platform);
    Headers headers;
    if (!platforms.empty())
      headers.emplace_back(pushed::kPlatformsHeader, fmt::to_string(fmt::join(platforms, ",")));
    exchange->respond(200, "application/json", "{}", std::move(headers));
  });
}

void Registry::authorize(const Shared& call) {
  boost::json::object access{{"group", pushed::kind().group},
                             {"resource", pushed::kind().resource},
                             {"subresource", is_push(*call) ? "" : "content"},
                             {"namespace", call->route.image.ns},
                             {"verb", is_push(*call) ? "patch" : "get"}};
  client_.call(access_review(call->request(), {{"resourceAttributes", std::move(access)}}),
               lifetime_.bind([this, call](const Result<kit::Answer>& answer) {
                 if (!answer) return call->refuse(answer.error());
                 is_allowed(*answer) ? read_objects(call) : deny(call);
               }));
}

// The audit has no reviews, so the store also gets a request that it refuses.
void Registry::deny(const Shared& call) {
  ObjectKey key{&pushed::kind(), call->route.image.ns, "layers"};  // no object can have this name
  wire::RequestT request = is_push(*call) ? kit::merge_patch_request(key, "{}", {})
                                          : kit::request_for(wire::Verb::Get, key);
  if (!is_push(*call)) request.operations[0]->subresource = "content";
  set_identity(call->request(), &request);
  client_.call(std::move(request), [call](const Result<kit::Answer>& answer) {
    Status s = answer ? kit::status_of(answer->outcome()) : answer.error();
    call->refuse(
        Error(Code::kForbidden, "the images of a namespace need a role such as edit there: " +
                                    (s ? "" : s.error().message)));
  });
}

void Registry::read_objects(const Shared& call) {
  auto on_namespace = lifetime_.bind([this, call](const Result<Object>& ns) {
    if (!ns) return call->refuse(ns.error());
    call->ns = *ns;
    servers_.refresh(
        [this, call](const Status& s) { s ? dispatch(call) : call->refuse(s.error()); });
  });
  const pushed::Reference& name = call->route.image;
  client_.list_all(
      pushed::kind(), name.ns, "", pushed::selector_of(name.repository),
      lifetime_.bind([this, call, on_namespace](Result<kit::Page> page) {
        if (!page && page.error().code == Code::kNotFound)
          page.error().message = "pushed images need the upgrade of the entire control plane";
        if (!page) return call->refuse(page.error());
        if (!is_push(*call)) call->present = std::move(page->items);
        client_.get({&schema::builtin_kind("", "namespaces"), "", call->route.image.ns},
                    on_namespace);
      }));
}

void Registry::dispatch(const Shared& call) {
  const std::string& method = call->request().method;
  if (is_push(*call)) return push(call);
  if (method != "GET" && method != "HEAD") {
    return call->refuse(Error(Code::kMethodNotAllowed,
                              "this path can only be read; `kubus image remove` removes images"));
  }
  if (call->route.part == Part::kTags) return answer_tags(*call);
  call->route.part == Part::kBlob&& method == "HEAD" ? check_blob(call) : send_content(call);
}

// Only the node that takes pushes counts, because it needs all blobs of the coming manifest. If
// that node fails, the client starts an upload, whose answer has the reason.
void Registry::check_blob(const Shared& call) {
  servers_.post_to_first(images::blob_target(pushed::folder_of(call->ns), call->route.image.digest),
                         [call](const ImageServers::Reply& blob, const std::string&) {
                           if (!blob)
                             return call->refuse(Error(Code::kNotFound, blob.error().message));
                           call->exchange->respond(
                               200, "application/octet-stream", "",
                               {{"Content-Length", std::to_string(number_in(*blob, "size"))},
                                {"Docker-Content-Digest", call->route.image.digest}});
                         });
}

void Registry::send_content(const Shared& call) {
  const pushed::Reference& name = call->route.image;
  images::RelayJob job{.manifest = call->route.part == Part::kManifest, .reports_outage = true};
  Object object = pushed::find(call->present, name);
  if (!object && job.manifest) {
    return call->refuse(
        images::refusal(Code::kNotFound, "MANIFEST_UNKNOWN", name.text() + " wasn't pushed"));
  }
  pushed::Image image =
      object ? pushed::Image::of(object) : pushed::Image{.folder = pushed::folder_of(call->ns)};
  // The node of a push may not have reported yet.
  for (const pushed::Server& server : servers_.all()) {
    if (job.servers.size() < pushed::kCopies || image.is_held_by(server.node))
      job.servers.push_back(server.address);
  }
  std::string digest = name.digest.empty() ? image.digest : name.digest;
  std::string range = job.manifest ? "" : call->request().header("range");
  job.target = images::blob_target(image.folder, digest);
  job.range = images::read_range(range);
  job.headers = {{"Docker-Content-Digest", digest}};
  if (job.range.whole() && !range.empty() && range != "bytes=0-" && !is_among(range, ','))
    return call->refuse(
        images::refusal(Code::kBadRequest, images::kRangeInvalid, "Range is invalid"));
  if (sending_.size() >= kMaxBodies || sending_.count(name.ns) >= kMaxBodiesOfNamespace)
    return call->refuse(Error(Code::kTooManyRequests, "too many downloads are running; try again"));
  // The relay owns `done`, so the entry goes with it.
  auto release =
      lifetime_.bind([this, entry = sending_.insert(name.ns)](void*) { sending_.erase(entry); });
  job.done = [counted = std::shared_ptr<void>(this, release)] {};
  images::relay(servers_.downloader(), ports_.log, call->exchange, std::move(job));
}

}  // namespace kubus::gateway::registry
