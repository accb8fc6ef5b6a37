// Plays what the nodes measure and keep: the programs' calls and output. There is no Ingress.
#pragma once

#include <fmt/format.h>

#include "services/history/kept/gauges.h"
#include "tests/incidents/stage.h"

namespace kubus::incidents {

class StageGauges : public kept::Gauges {
 public:
  StageGauges(inquiry::Source& source, const Stage& stage)
      : Gauges(source, nullptr), stage_(stage) {}

  Result<kept::MeasuredCalls> calls(const std::string& ns, const kept::Query&,
                                    int64_t since) override {
    kept::MeasuredCalls out;
    for (const auto& [key, figures] : stage_.calls) {
      if (figures.ns == ns && figures.start >= since) out.figures.push_back(figures);
    }
    return out;
  }

  Result<std::string> log(const ObjectKey& pod, const std::string&, int64_t since_ns,
                          int64_t until_ns) override {
    std::string out;
    for (const Stage::Line& line : stage_.lines) {
      const int64_t time_ns = line.time * 1'000'000'000;
      if (line.pod == pod.name && time_ns >= since_ns && time_ns < until_ns)
        out += line.text + "\n";
    }
    return out;
  }

  Result<kept::Measured> requests(const std::string&, const kept::Query&, int64_t) override {
    return kept::Measured{.unserved = true};
  }
  std::vector<kept::Pressure> pressure(const Object&, int64_t, int64_t) override { return {}; }
  std::map<std::string, int64_t> cpu(const Object&, int64_t) override { return {}; }

 private:
  const Stage& stage_;
};

}  // namespace kubus::incidents
