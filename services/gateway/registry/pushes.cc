// The requests of a push. An upload is named "ID.NODE", so any gateway can continue it. A manifest
// is uploaded like a blob, and then becomes a PushedImage.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/gateway/registry/record.h"
#include "services/gateway/registry/registry.h"
#include "services/gateway/registry/upload.h"

namespace kubus::gateway::registry {
namespace {

using Reply = ImageServers::Reply;

constexpr size_t kUploadIdLength = 26;
// A node unpacks the new layers before it accepts a manifest.
constexpr std::chrono::minutes kUnpackTime(5);

bool is_manifest(const Call& call) {
  return call.route.part == images::Route::Part::kManifest;
}

Status read_limit(const Object& ns, const char* annotation, const char* usual, int64_t* bytes) {
  auto limit = Quantity::parse(ns.annotation(annotation).value_or(usual));
  if (!limit || limit->sign() < 0) {
    return Error(Code::kForbidden,
                 fmt::format("the annotation {} of the namespace must be a size such as {}",
                             annotation, usual));
  }
  *bytes = limit->units();
  return {};
}

std::string upload_target(const Call& call, std::string_view id) {
  return fmt::format("/pushed/{}/uploads/{}?max-blob={}&max-folder={}", pushed::folder_of(call.ns),
                     id, call.max_image, call.max_total);
}

void answer_created(const Call& call, const std::string& digest) {
  std::string part = is_manifest(call) ? "/manifests/" : "/blobs/";
  call.exchange->respond(
      201, "", "",
      {{"Location", call.route.prefix() + part + digest}, {"Docker-Content-Digest", digest}});
}

void answer_progress(const Call& call, int status, const Reply& reply) {
  if (!reply) return call.refuse(reply.error());
  call.exchange->respond(
      status, "", "",
      {{"Location", call.route.prefix() + "/blobs/uploads/" + call.route.upload},
       {"Docker-Upload-UUID", call.route.upload},
       {"Range", fmt::format("0-{}", std::max<int64_t>(number_in(*reply, "size"), 1) - 1)}});
}

std::vector<std::string> texts_in(const boost::json::value& spec, std::string_view key) {
  std::vector<std::string> out;
  for (const boost::json::value& item : array_in(spec, key)) {
    if (item.is_string()) out.emplace_back(item.get_string());
  }
  return out;
}

// The parts of an index have no tags, and artifacts have no platform.
Status check_platform(const pushed::Image& image, const std::vector<pushed::Server>& servers) {
  auto runs = [&](const pushed::Server& node) { return is_among(image.platforms, node.platform); };
  if (image.tags.empty() || image.platforms.empty() || servers.empty() ||
      std::ranges::any_of(servers, runs))
    return {};
  return Error(
      Code::kForbidden,
      fmt::format("the image is for {}, which no Ready node runs; build it with --platform {}",
                  fmt::join(image.platforms, ", "), servers.front().platform));
}

}  // namespace

void Registry::push(const Shared& call) {
  const HttpRequest& request = call->request();
  Status s = read_limit(call->ns, images::kImageLimit, "4Gi", &call->max_image);
  if (s) s = read_limit(call->ns, images::kNamespaceLimit, "20Gi", &call->max_total);
  if (s && !is_manifest(*call) && (request.method == "PUT" || request.query.contains("digest"))) {
    call->route.image.digest = request.query_value("digest");
    s = images::check_digest(call->route.image.digest);
  }
  if (!s) return call->refuse(s.error());
  if (is_manifest(*call)) return start_upload(call);
  if (!call->route.upload.empty()) return continue_upload(call);
  if (request.method != "POST")
    return call->refuse(Error(Code::kMethodNotAllowed, "an upload starts with POST"));
  // Whichever repository `from` names, only this namespace's blobs can be mounted.
  std::string mounted = request.query_value("mount");
  if (!pushed::is_digest(mounted)) return start_upload(call);
  servers_.post_to_first(images::blob_target(pushed::folder_of(call->ns), mounted),
                         [this, call, mounted](const Reply& found, const std::string&) {
                           found ? answer_created(*call, mounted) : start_upload(call);
                         });
}

void Registry::start_upload(const Shared& call) {
  std::string id = ports_.random.suffix(kUploadIdLength), target = upload_target(*call, id);
  servers_.post_to_first(
      target + "&starts", [this, call, id, target](const Reply& reply, const std::string& node) {
        call->route.upload = id + "." + node;
        bool has_content = is_manifest(*call) || !call->route.image.digest.empty();
        reply&& has_content ? receive(call, node, target) : answer_progress(*call, 202, reply);
      });
}

void Registry::continue_upload(const Shared& call) {
  const std::string& method = call->request().method;
  std::string_view node = call->route.upload, id = take_until(&node, '.');
  if (id.size() != kUploadIdLength || !pushed::is_tag(id)) {
    return call->refuse(
        images::refusal(Code::kNotFound, "BLOB_UPLOAD_UNKNOWN", "there is no such upload"));
  }
  std::string target = upload_target(*call, id);
  if (method == "PATCH" || method == "PUT") return receive(call, std::string(node), target);
  if (method != "GET" && method != "DELETE")
    return call->refuse(Error(Code::kMethodNotAllowed, "an upload continues with PATCH or PUT"));
  servers_.send(
      std::string(node), {method == "GET" ? "POST" : method, target},
      [call](const Reply& reply, const std::string&) { answer_progress(*call, 204, reply); });
}

void Registry::receive(const Shared& call, const std::string& node, const std::string& target) {
  bool crowded = receiving_.size() >= kMaxBodies ||
                 receiving_.count(call->route.image.ns) >= kMaxBodiesOfNamespace;
  bool ends = call->request().method != "PATCH";
  UploadJob job{node, target};
  if (std::string range = call->request().header("content-range"); !range.empty()) {
    if (range.starts_with("bytes ")) range.erase(0, range.find(' ') + 1);
    job.first_query = fmt::format("&offset={}", leading_integer<int64_t>(range, -1));
  }
  if (ends) job.last_query = "&ends&digest=" + call->route.image.digest;
  job.admit = [crowded, most = call->max_image,
               manifest = is_manifest(*call)](int64_t bytes) -> Status {
    if (crowded) return Error(Code::kTooManyRequests, "too many uploads are running; push again");
    if (manifest && bytes > static_cast<int64_t>(images::kMaxManifestBytes))
      return images::refusal(Code::kTooLarge, "MANIFEST_INVALID", "the manifest exceeds 4 MiB");
    return bytes > most ? images::over_limit(images::kImageLimit, most) : Status();
  };
  job.done = lifetime_.bind([this, call, node, ends,
                             entry = receiving_.insert(call->route.image.ns)](const Reply& reply) {
    receiving_.erase(entry);
    if (!reply || !ends) return answer_progress(*call, 202, reply);
    std::string digest = string_in(*reply, "digest");
    if (Status s = images::check_digest(digest); !s) return call->refuse(s.error());
    is_manifest(*call) ? commit(call, node, digest) : answer_created(*call, digest);
  });
  pass_body(ports_.clock, servers_, *call->exchange, std::move(job));
}

void Registry::commit(const Shared& call, const std::string& node, const std::string& digest) {
  std::string folder = pushed::folder_of(call->ns);
  auto on_described = [this, call, digest, folder](const Reply& spec, const std::string&) {
    if (!spec) return call->refuse(spec.error());
    const pushed::Reference& name = call->route.image;
    pushed::Image image{.ns = name.ns,
                        .repository = name.repository,
                        .digest = digest,
                        .blobs = texts_in(*spec, "blobs"),
                        .platforms = texts_in(*spec, "platforms"),
                        .size = number_in(*spec, "size"),
                        .pushed_at_ms = ports_.clock.wall_ns() / 1'000'000,
                        .folder = folder};
    if (!name.tag.empty()) image.tags = {name.tag};
    if (image.size > call->max_image)
      return call->refuse(images::over_limit(images::kImageLimit, call->max_image));
    if (Status s = check_platform(image, servers_.all()); !s) return call->refuse(s.error());
    record(client_, call->request(), image, [call, digest](const Status& recorded) {
      recorded ? answer_created(*call, digest) : call->refuse(recorded.error());
    });
  };
  servers_.send(node, {"POST", fmt::format("/pushed/{}/manifests/{}", folder, digest)},
                on_described, kUnpackTime);
}

}  // namespace kubus::gateway::registry
