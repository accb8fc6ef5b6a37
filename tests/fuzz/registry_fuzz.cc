// Pushed images: a path, a Pod's image, a Range and a manifest, one on each line. Accepted names
// must survive their text form, and an accepted manifest names only blobs of its folder.
#include "agents/images/description.h"
#include "services/common/kinds/registry/protocol.h"
#include "services/common/kinds/registry/range.h"
#include "tests/fuzz/folder.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;

void check_reference(const pushed::Reference& reference) {
  if (reference.tag.empty() && reference.digest.empty()) return;
  auto again = pushed::parse_reference(reference.text());
  KUBUS_CHECK(again && again->ns == reference.ns && again->text() == reference.text());
  KUBUS_CHECK(pushed::has_host(reference.text()));
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const fuzz::Folder kFolder;
  const std::string manifest(64, 'a'), config(64, 'b');
  fuzz::Input in(data, size);
  http::HttpRequest request;
  if (http::parse_target(in.line(), &request)) {
    if (auto route = images::read_route(request)) check_reference(route->image);
  }
  if (auto reference = pushed::parse_reference(in.line())) check_reference(*reference);
  std::string range = images::range_text(images::read_range(in.line()));
  KUBUS_CHECK(images::range_text(images::read_range(range)) == range);
  images::refusal_in({400, {}, std::string(in.rest())});
  kFolder.write(manifest, in.line());
  kFolder.write(config, in.line());
  auto image = images::describe(kFolder.path, "sha256:" + manifest);
  for (size_t i = 0; image && i < image->blobs.size(); ++i)
    KUBUS_CHECK(image->blobs[i] == "sha256:" + manifest || image->blobs[i] == "sha256:" + config);
  return 0;
}
