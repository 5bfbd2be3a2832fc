// SPDX-License-Identifier: Apache-2.0

package dashboards

import (
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// Grafana units.
const count, seconds, ratio = "short", "s", "percentunit"

type query struct{ expression, legend string }

// board adds panels to a dashboard. A line has room for four stats, two tables or three graphs.
type board struct {
	*dashboard.DashboardBuilder

	scope string
}

func newBoard(uid, title, scope string) board {
	return board{scope: scope, DashboardBuilder: dashboard.NewDashboardBuilder(title).
		Uid(uid).Tags([]string{"k0smotron"}).Refresh("1m").Time("now-6h", "now").
		WithVariable(dashboard.NewDatasourceVariableBuilder("datasource").Type("prometheus"))}
}

func datasource() common.DataSourceRef {
	return common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}
}

func variable(name, values string) *dashboard.QueryVariableBuilder {
	return dashboard.NewQueryVariableBuilder(name).Datasource(datasource()).Query(dashboard.StringOrMap{String: &values}).
		Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(dashboard.VariableSortAlphabeticalAsc)
}

func (b board) target(index int, q query) *prometheus.DataqueryBuilder {
	return prometheus.NewDataqueryBuilder().RefId(string(rune('A' + index))).
		Expr(strings.ReplaceAll(q.expression, "SCOPE", b.scope)).LegendFormat(q.legend)
}

func (b board) row(title string) { b.WithRow(dashboard.NewRowBuilder(title)) }

func (b board) stat(title, unit string, queries ...query) {
	panel := stat.NewPanelBuilder().Title(title).Datasource(datasource()).Span(6).Height(4).Unit(unit).
		TextMode(common.BigValueTextModeValueAndName).ColorMode(common.BigValueColorModeNone).
		Orientation(common.VizOrientationAuto).
		ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"}))
	for i, q := range queries {
		panel.WithTarget(b.target(i, q).Instant())
	}
	b.WithPanel(panel)
}

func (b board) graph(title, unit string, queries ...query) {
	panel := timeseries.NewPanelBuilder().Title(title).Datasource(datasource()).Span(8).Height(8).Unit(unit).
		Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).
			DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom)).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending))
	for i, q := range queries {
		panel.WithTarget(b.target(i, q).Range())
	}
	b.WithPanel(panel)
}

// table shows the labels of an expression. Cluster names link to the cluster dashboard.
func (b board) table(title, expression string) {
	const link = "/d/" + clusterUID + "?var-datasource=${datasource}" +
		"&var-namespace=${__data.fields.namespace}&var-cluster_name=${__value.raw}"
	b.WithPanel(table.NewPanelBuilder().Title(title).Datasource(datasource()).Span(12).Height(10).
		WithTarget(b.target(0, query{expression: expression}).Instant().Format(prometheus.PromQueryFormatTable)).
		WithTransformation(dashboard.DataTransformerConfig{
			Id: "organize", Options: map[string]any{"excludeByName": map[string]bool{"Time": true, "Value": true}},
		}).
		OverrideByName("cluster_name", []dashboard.DynamicConfigValue{
			{Id: "links", Value: []map[string]string{{"title": "Open the cluster", "url": link}}},
		}))
}
