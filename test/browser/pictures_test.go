package browser

import (
	"flag"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "a directory: save pictures of what the tests see there")

// picture saves what is seen, or one element of it, if the flag -pictures says where. A name ends
// in .png or .webp.
func (p *tab) picture(name, element string) {
	p.Helper()
	if *pictures == "" {
		return
	}
	p.do(chromedp.EmulateViewport(p.width, p.height, chromedp.EmulateScale(1.5)))
	p.run(`new Promise((done) => {
		const frames = (n) => requestAnimationFrame(() => (drystone.draw(), n ? frames(n - 1) : done()));
		frames(3);
	})`)
	params := page.CaptureScreenshotParams{Format: page.CaptureScreenshotFormatPng}
	if filepath.Ext(name) == ".webp" {
		quality := int64(80)
		params.Format, params.Quality = page.CaptureScreenshotFormatWebp, &quality
	}
	if element != "" {
		clip := value[page.Viewport](p, `(b => ({ x: b.x - 12, y: b.y - 12, width: b.width + 24,
			height: b.height + 24, scale: 1 }))(document.querySelector("`+element+`").getBoundingClientRect())`)
		params.Clip = &clip
	}
	shot, err := chromedp.Call(p.ctx, page.CaptureScreenshot, params)
	if err != nil {
		p.Fatal(err)
	}
	if err := os.MkdirAll(*pictures, 0o755); err != nil {
		p.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*pictures, name), shot.Data, 0o644); err != nil {
		p.Fatal(err)
	}
}

// theme has the page follow a system that is "light" or "dark".
func (p *tab) theme(scheme string) {
	p.Helper()
	features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Features: features})
	if err != nil {
		p.Fatal(err)
	}
}
