#include "agents/images/pushed_server.h"

#include <boost/json.hpp>

#include "agents/images/description.h"
#include "agents/images/file_answer.h"
#include "agents/images/layers.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/registry/relay.h"

namespace kubus::images {
namespace {

Result<boost::json::value> change_files(BlobStore& store, http::HttpRequest& request) {
  const std::string &folder = request.segments[1], &part = request.segments[2],
                    &name = request.segments[3];
  auto number = [&](const char* key) { return parse_integer<int64_t>(request.query_value(key)); };
  Result<Blob> blob = Blob();
  if (part == "blobs") {
    blob = store.use(folder, name);
  } else if (request.method == "DELETE") {
    store.cancel(folder, name);
  } else {
    blob = store.write({folder, name, std::move(request.body), request.query_flag("starts"),
                        request.query_flag("ends"), number("offset"), request.query_value("digest"),
                        number("max-blob").value_or(0),
                        std::max<int64_t>(number("max-folder").value_or(0), 0)});
  }
  if (!blob) return blob.error();
  return boost::json::value({{"size", blob->size}, {"digest", blob->digest}});
}

}  // namespace

bool PushedServer::handle(const std::shared_ptr<http::Exchange>& exchange) {
  const http::HttpRequest& request = exchange->request();
  if (!is_among(request.peer.groups, "system:nodes")) return false;
  if (request.segments.size() == 4 && request.segments[0] == "pushed") {
    serve_files(exchange);
    return true;
  }
  if (request.query_value("ns") != pushed::kHost) return false;
  Result<Route> route = read_route(request);
  if (request.peer.user != user_) route = Error(Code::kForbidden, "only this node can pull here");
  route ? serve_pull(exchange, *route, 0) : refuse(*exchange, route.error());
  return true;
}

void PushedServer::serve_files(const std::shared_ptr<http::Exchange>& exchange) {
  const http::HttpRequest& request = exchange->request();
  const std::string &folder = request.segments[1], &part = request.segments[2],
                    &name = request.segments[3];
  bool valid = part == "blobs" || part == "manifests" ? pushed::is_digest(name)
                                                      : part == "uploads" && pushed::is_tag(name);
  if (!valid || !pushed::is_folder(folder))
    return refuse(*exchange, Error(Code::kBadRequest, "the path is malformed"));
  std::string file = blob_file(store_->dir_of(folder), name);
  if (part == "blobs" && request.method != "POST")
    return answer_with_file(exchange, file, read_range(request.header("range")), {});
  if (part == "manifests") {
    auto answer = [exchange, file](const Result<pushed::Image>& image) {
      if (!image) return refuse(*exchange, image.error());
      if (exchange->request().method != "POST") return answer_with_file(exchange, file, {}, {});
      exchange->respond(200, "application/json",
                        boost::json::serialize(image->to_json().at("spec")));
    };
    return verify_image(ports_.workers, store_->dir_of(folder), name, answer);
  }
  on_disk(
      ports_.workers,
      [store = store_, copy = std::make_shared<http::HttpRequest>(request)] {
        return change_files(*store, *copy);
      },
      [exchange](const Result<boost::json::value>& result) {
        if (!result) return refuse(*exchange, result.error());
        exchange->respond(200, "application/json", boost::json::serialize(*result));
      });
}

// Only an image with a holder is served, because a holder has checked its manifests.
void PushedServer::serve_pull(const std::shared_ptr<http::Exchange>& exchange, const Route& route,
                              int tries) {
  // A Pod can arrive before the first holder's report.
  constexpr std::chrono::milliseconds kPause(50);
  constexpr int kMaxTries = 40;
  std::optional<pushed::Image> image = holdings_.find(route.image);
  bool held = image && !image->holders.empty();
  if (!held && tries < kMaxTries) {
    waiting_pulls_[exchange.get()] = ports_.clock.after(kPause, [this, exchange, route, tries] {
      auto timer = waiting_pulls_.extract(exchange.get());
      serve_pull(exchange, route, tries + 1);
    });
    return;
  }
  if (!held) {
    return refuse(*exchange, refusal(Code::kNotFound, "MANIFEST_UNKNOWN",
                                     "no node has " + route.image.text()));
  }
  bool manifest = route.part == Route::Part::kManifest;
  std::string digest = route.image.digest.empty() ? image->digest : route.image.digest;
  Range range = manifest ? Range() : read_range(exchange->request().header("range"));
  http::Headers headers{{"Docker-Content-Digest", digest}};
  if (std::string file = blob_file(store_->dir_of(image->folder), digest);
      !manifest && exists(file))
    return answer_with_file(exchange, file, range, std::move(headers));
  // A Pod can name any blob of an image, also a layer that contains an unchecked manifest.
  std::string target = manifest && digest != image->digest
                           ? "/pushed/" + image->folder + "/manifests/" + digest
                           : blob_target(image->folder, digest);
  relay(downloader_, ports_.log, exchange,
        {.servers = holdings_.sources_of(*image),
         .target = target,
         .range = range,
         .manifest = manifest,
         .headers = std::move(headers),
         .reports_outage = true});
}

}  // namespace kubus::images
