// What is parsed about requests: "report\nLINE" of haproxy, "limits\nANNOTATION", or else records
// of figures. These start from valid ones, into which the input is mixed.
#include "agents/ingress/requests/report.h"
#include "services/common/kinds/requests/detector.h"
#include "services/common/kinds/requests/rise.h"
#include "tests/fuzz/input.h"

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kubus;
  fuzz::Input in(data, size);
  std::string_view what = in.line(), rest = in.rest();
  if (what == "report") {
    auto report = ingress::parse_report(rest);
    KUBUS_CHECK(!report || (report->status >= 100 && rest.find(report->target) != rest.npos));
    return 0;
  }
  if (what == "limits") {
    KUBUS_CHECK(requests::limits_in(rest).of(requests::Signal::kLatency).bucket <
                requests::kBoundsMs.size());
    return 0;
  }
  requests::Figures one{{"a", "ingresses", "b"}, "n", 100, 2, {}};
  std::string records;
  for (int status : {200, 200, 500, 500}) {
    one.rows[{"/", "s", "p"}].count(status, 300);
    one.start += 2;
    records += requests::record_of(one);
  }
  for (size_t i = 0, at = 0; i + 1 < rest.size(); i += 2)
    records[(at += static_cast<uint8_t>(rest[i])) % records.size()] = rest[i + 1];
  std::vector<requests::Figures> all;
  requests::Detector detector;
  requests::each_record(records, [&](const requests::Figures& figures) {
    KUBUS_CHECK(requests::decode(requests::encode(figures)) == figures);
    detector.add(figures.start, {{"/", figures.sum()}}, true);
    all.push_back(figures);
  });
  auto rise = requests::find_rise(all, {});
  KUBUS_CHECK(!rise || rise->share_in(rise->after) <= 1);
  return 0;
}
