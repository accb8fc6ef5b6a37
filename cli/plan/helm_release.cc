#include "cli/plan/helm_release.h"

#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli {
namespace {

std::optional<std::string> gunzipped(Buffer packed) {
  constexpr size_t kMaxRecordBytes = 64 << 20;
  constexpr int kGzipHeader = 16;
  z_stream stream{};
  if (inflateInit2(&stream, MAX_WBITS + kGzipHeader) != Z_OK) return std::nullopt;
  stream.next_in = packed.data();
  stream.avail_in = static_cast<uInt>(packed.size());
  std::string out;
  std::array<uint8_t, 64 << 10> piece{};
  int result = Z_OK;
  while (result == Z_OK && out.size() <= kMaxRecordBytes) {
    stream.next_out = piece.data();
    stream.avail_out = piece.size();
    result = inflate(&stream, Z_NO_FLUSH);
    out += as_text(ByteView(piece.data(), piece.size() - stream.avail_out));
  }
  inflateEnd(&stream);
  return result == Z_STREAM_END ? std::optional(std::move(out)) : std::nullopt;
}

bool is_release_name(std::string_view name) {
  constexpr size_t kMaxNameBytes = 53;
  return !name.empty() && name.size() <= kMaxNameBytes &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") == std::string::npos;
}

std::string_view state_of_record(const Object& record) {
  return record.label("status").value_or("");
}

}  // namespace

std::optional<HelmRelease> decode_helm_release(std::string_view record) {
  auto packed = codec::from_base64(record);
  auto text = packed ? gunzipped(*std::move(packed)) : std::nullopt;
  if (!text) return std::nullopt;
  constexpr size_t kMaxDepth = 256;  // the record includes the chart's values
  boost::system::error_code malformed;
  boost::json::value whole = boost::json::parse(*text, malformed, {}, {.max_depth = kMaxDepth});
  if (!whole.is_object()) return std::nullopt;
  return HelmRelease{string_in(whole, "manifest"), text_in(whole, "apply_method") == "ssa"};
}

Result<std::optional<HelmRelease>> read_helm_release(inquiry::Source& source, const std::string& ns,
                                                     const std::string& name) {
  if (!is_release_name(name)) {
    return Error(Code::kBadRequest,
                 fmt::format("--release must name a release of Helm, not \"{}\"", printable(name)));
  }
  auto records = inquiry::read_objects(source, {&schema::builtin_kind("", "secrets"), ns, {}},
                                       "owner=helm,name=" + name, "", Revision());
  if (!records) {
    return Error(records.error().code,
                 fmt::format("cannot read the release {}, which Helm keeps in Secrets: {}", name,
                             records.error().message));
  }
  std::ranges::sort(*records, std::greater(), [](const Object& record) {
    return parse_integer<int64_t>(record.label("version").value_or("")).value_or(0);
  });
  std::string_view state = records->empty() ? "uninstalled" : state_of_record(records->front());
  if (state == "uninstalled") return std::optional<HelmRelease>();
  if (state.starts_with("pending") || state == "uninstalling") {
    return Error(Code::kConflict,
                 fmt::format("the release {0} is {1}, so Helm would refuse an upgrade; wait, or "
                             "see `helm history {0}`",
                             name, printable(state)));
  }
  // Helm passes over failed upgrades, unless no version has succeeded.
  auto deployed = std::ranges::find(*records, "deployed", state_of_record);
  const Object& record = deployed == records->end() ? records->front() : *deployed;
  boost::json::value secret = codec::to_value(record.kind(), record.bytes());
  auto data = codec::from_base64(text_in(object_in(secret, "data"), "release"));
  if (auto release = data ? decode_helm_release(as_text(ByteView(*data))) : std::nullopt)
    return release;
  return Error(Code::kInvalid, fmt::format("secret/{} has no record of Helm that can be read",
                                           printable(record.name())));
}

}  // namespace kubus::cli
