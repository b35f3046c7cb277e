#include "companion/report/line_chart.h"

#include <algorithm>
#include <cstdio>

#include "companion/report/html_parts.h"
#include "companion/report/markup.h"
#include "companion/report/number.h"

namespace martlet::report {
namespace {

constexpr size_t kMarkedPoints = 40;  // with more of them the line alone is clearer
constexpr double kLetter = 7.5;       // a digit's width in the widest font in use

std::string Coordinate(double value) {
  char text[32];
  std::snprintf(text, sizeof text, "%.1f", value);
  return text;
}

void AppendText(double x, double y, const char* anchor, std::string_view css_class,
                std::string_view text, std::string& out) {
  out += "<text class=\"" + std::string(css_class) + "\" x=\"" + Coordinate(x) + "\" y=\"" +
         Coordinate(y) + "\" text-anchor=\"" + anchor + "\">" + Escape(text) + "</text>";
}

/// The sizes of one drawing, in its own units, which are pixels when it is shown at full size.
class Drawing {
 public:
  Drawing(const LineChart& chart, double width, double height)
      : chart_(chart), width_(width), height_(height) {
    double label = 0;
    for (const Tick& tick : chart.y.ticks) {
      label = std::max(label, kLetter * static_cast<double>(Width(tick.label)));
    }
    left_ = label + 12;
  }

  std::string Svg(const std::string& css_class) const {
    const std::string id = Escape(chart_.id + "-" + css_class);
    std::string out = "<svg class=\"" + css_class + "\" viewBox=\"0 0 " + Coordinate(width_) + " " +
                      Coordinate(height_) + "\" role=\"img\" aria-labelledby=\"" + id + "-t " + id +
                      "-d\">";
    out += "<title id=\"" + id + "-t\">" + Escape(chart_.title) + "</title>";
    out += "<desc id=\"" + id + "-d\">" + Escape(chart_.description) + "</desc>\n";
    return out + Shapes() + "</svg>\n";
  }

  std::string Shapes() const {
    std::string out;
    AppendYAxis(out);
    AppendXAxis(out);
    for (const Series& series : chart_.series) AppendSeries(series, out);
    return out;
  }

 private:
  static constexpr double kTop = 26;  // the title of the y axis stands there
  static constexpr double kBottom = 44;
  static constexpr double kRight = 20;

  double X(double value) const { return left_ + chart_.x.At(value) * (width_ - left_ - kRight); }
  double Y(double value) const {
    return height_ - kBottom - chart_.y.At(value) * (height_ - kTop - kBottom);
  }

  static void AppendLine(double x1, double y1, double x2, double y2, std::string& out) {
    out += "<line class=\"grid\" x1=\"" + Coordinate(x1) + "\" y1=\"" + Coordinate(y1) +
           "\" x2=\"" + Coordinate(x2) + "\" y2=\"" + Coordinate(y2) + "\"/>";
  }

  void AppendYAxis(std::string& out) const {
    AppendText(0, 12, "start", "title", chart_.y.title, out);
    double last = height_;
    for (const Tick& tick : chart_.y.ticks) {
      const double y = Y(tick.value);
      AppendLine(left_, y, width_ - kRight, y, out);
      if (tick.label.empty() || last - y < 14) continue;
      AppendText(left_ - 6, y + 4, "end", "tick", tick.label, out);
      last = y;
    }
    out += '\n';
  }

  /// Labels that would touch their left neighbour are left out.
  void AppendXAxis(std::string& out) const {
    double taken = 0;
    for (const Tick& tick : chart_.x.ticks) {
      const double x = X(tick.value);
      AppendLine(x, kTop, x, height_ - kBottom, out);
      if (tick.label.empty()) continue;
      const double half = kLetter * static_cast<double>(Width(tick.label)) / 2;
      const double middle = std::min(x, width_ - half);
      if (middle - half < taken) continue;
      AppendText(middle, height_ - kBottom + 17, "middle", "tick", tick.label, out);
      taken = middle + half + 8;
    }
    AppendText(width_ - kRight, height_ - 8, "end", "title", chart_.x.title, out);
    out += '\n';
  }

  void AppendSeries(const Series& series, std::string& out) const {
    const std::string colour = "s" + std::to_string(series.colour % kColours);
    if (series.points.size() > 1) {
      out += "<polyline class=\"" + colour + (series.dashed ? " dashed" : "") + "\" points=\"";
      for (const auto& [x, y] : series.points)
        out += Coordinate(X(x)) + "," + Coordinate(Y(y)) + " ";
      out.back() = '"';
      out += "/>\n";
    }
    if (!series.marked || series.points.size() > kMarkedPoints) return;
    for (size_t i = 0; i < series.points.size(); ++i) {
      const auto& [x, y] = series.points[i];
      const bool hollow = i < series.hollow.size() && series.hollow[i];
      out += "<circle class=\"" + colour + (hollow ? " hollow" : "") + "\" cx=\"" +
             Coordinate(X(x)) + "\" cy=\"" + Coordinate(Y(y)) + "\" r=\"" +
             (series.points.size() == 1 || !series.hollow.empty() ? "4" : "2.5") + "\">";
      if (i < series.hints.size()) out += Element("title", series.hints[i]);
      out += "</circle>";
    }
    out += '\n';
  }

  const LineChart& chart_;
  double width_;
  double height_;
  double left_ = 0;
};

/// The piece of line before a label of the legend.
std::string KeyLine(const Series& series) {
  return "<line class=\"s" + std::to_string(series.colour % kColours) +
         (series.dashed ? " dashed" : "") + "\" x1=\"1\" y1=\"5\" x2=\"27\" y2=\"5\"/>";
}

std::string Moved(double x, double y, const std::string& shapes, const char* css_class = "") {
  return "<g class=\"" + std::string(css_class) + "\" transform=\"translate(" + Coordinate(x) +
         " " + Coordinate(y) + ")\">" + shapes + "</g>\n";
}

/// Appends a legend in as many rows as `width` needs, from `y` on, and returns its lower edge.
double AppendSvgLegend(const std::vector<Series>& series, double width, double y,
                       std::string& out) {
  constexpr double kRowHeight = 18;
  constexpr double kKeyWidth = 34;
  double x = 0;
  for (const Series& each : series) {
    const double needed = kKeyWidth + kLetter * static_cast<double>(Width(each.label)) + 6;
    if (x > 0 && x + needed > width) {
      x = 0;
      y += kRowHeight;
    }
    std::string entry = KeyLine(each);
    AppendText(kKeyWidth, 9, "start", "tick", each.label, entry);
    out += Moved(x, y, entry, "key");
    x += needed;
  }
  return y + kRowHeight;
}

std::string Legend(const std::vector<Series>& series) {
  std::string out;
  for (const Series& each : series) {
    if (each.points.empty()) continue;
    out += "<li><svg class=\"key\" width=\"28\" height=\"10\" aria-hidden=\"true\">" +
           KeyLine(each) + "</svg>" + Escape(each.label) + "</li>";
  }
  return Wrap("ul", out, "legend") + "\n";
}

}  // namespace

std::string LineChartHtml(const LineChart& chart) {
  if (std::all_of(chart.series.begin(), chart.series.end(),
                  [](const Series& series) { return series.points.empty(); })) {
    return {};
  }
  return "<figure class=\"chart\">" + Element("figcaption", chart.title) + Legend(chart.series) +
         Drawing(chart, 540, 300).Svg("wide") + Drawing(chart, 350, 270).Svg("narrow") +
         "</figure>\n";
}

std::string LineChartSvg(const std::vector<LineChart>& charts, std::string_view note) {
  constexpr double kWidth = 720;
  constexpr double kMargin = 16;
  const double each = charts.size() == 1 ? 380 : 260;
  std::string shapes;
  double bottom = -kMargin;
  for (const LineChart& chart : charts) {
    const double heading = bottom + kMargin;
    AppendText(0, heading + 14, "start", "heading", chart.title, shapes);
    const double top = AppendSvgLegend(chart.series, kWidth, heading + 28, shapes) + 4;
    shapes += Moved(0, top, Drawing(chart, kWidth, each).Shapes());
    bottom = top + each;
  }
  AppendText(0, bottom - 8, "start", "tick", note, shapes);
  const LineChart& chart = charts.front();
  const std::string width = Coordinate(kWidth + 2 * kMargin);
  const std::string height = Coordinate(bottom + 2 * kMargin);
  return "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"" + width + "\" height=\"" + height +
         "\" viewBox=\"0 0 " + width + " " + height + "\" role=\"img\">\n" +
         Element("title", chart.title) + Element("desc", chart.description) + "\n<style>" +
         ChartStyleSheet() +
         "svg{font-family:system-ui,sans-serif}rect{fill:var(--bg)}\n"
         "svg .heading{fill:var(--fg);font-size:15px;font-weight:600}\n</style>\n"
         "<rect width=\"100%\" height=\"100%\"/>\n" +
         Moved(kMargin, kMargin, shapes) + "</svg>\n";
}

}  // namespace martlet::report
